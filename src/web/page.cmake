# Generates page.html, which is page/page.html with the style sheet and the scripts inlined. page_html.h has its path and their
# SHA-256 hashes, with which the Content-Security-Policy permits only this style sheet and this script.
set(page_files page/page.html page/page.css page/text.js page/model.js page/stream.js page/age.js page/overview.js page/vips.js page/events.js
  page/detail.js page/start.js)
set(page_script "\n")
foreach(file ${page_files})
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS src/web/${file})
  file(READ src/web/${file} text)
  if(file MATCHES "html$")
    set(PAGE "${text}")
  elseif(file MATCHES "css$")
    set(page_style "${text}")
  else()
    string(APPEND page_script "${text}\n")
  endif()
endforeach()
string(SHA256 page_style_hash "${page_style}")
string(SHA256 page_script_hash "${page_script}")
string(REPLACE "{{style}}" "${page_style}" PAGE "${PAGE}")
string(REPLACE "{{script}}" "${page_script}" PAGE "${PAGE}")
string(SHA256 page_hash "${PAGE}")
file(CONFIGURE OUTPUT generated/page.html CONTENT "@PAGE@" @ONLY)
file(CONFIGURE OUTPUT generated/page_html.h CONTENT "#define PAGE_HTML_FILE \"${CMAKE_CURRENT_BINARY_DIR}/generated/page.html\"
#define PAGE_SHA256 \"@page_hash@\"
#define PAGE_STYLE_SHA256 \"@page_style_hash@\"
#define PAGE_SCRIPT_SHA256 \"@page_script_hash@\"
" @ONLY)
