# Links Debian's archives into the programs, so that they run on other distributions, too (docs/design/packages.md).

# The archives and the glibc of newer releases need symbols that glibc 2.34 lacks.
cmake_host_system_information(RESULT host QUERY DISTRIB_INFO)
set(portable_by_default OFF)
if(optimised AND NOT VIPD_SANITIZE AND NOT VIPD_LIBFUZZER AND host_ID STREQUAL debian AND host_VERSION_ID STREQUAL 12)
  set(portable_by_default ON)
endif()
option(VIPD_PORTABLE "Programs that run on other distributions; by default in an optimised build on Debian 12" ${portable_by_default})
if(NOT VIPD_PORTABLE)
  return()
endif()

include(GNUInstallDirs)
set(licences ${CMAKE_INSTALL_DOCDIR}/licences)
set(linked_in)

# Adds a row to the table `linked_in`, and installs the copyright file of the library's Debian package.
function(add_licence name package licence)
  execute_process(COMMAND dpkg-query --admindir=${CMAKE_SYSROOT}/var/lib/dpkg --show "--showformat=\${source:Package}=\${source:Version}\n" ${package}
    OUTPUT_VARIABLE source COMMAND_ERROR_IS_FATAL ANY)
  string(REGEX MATCH "^[^\n]+" source "${source}") # A package may be installed for several processors.
  set(linked_in "${linked_in}| ${name} | ${licence} | `${source}` |\n" PARENT_SCOPE)
  file(REAL_PATH ${CMAKE_SYSROOT}/usr/share/doc/${package}/copyright copyright)
  if(NOT EXISTS ${copyright})
    message(FATAL_ERROR "${copyright} is missing, and the packages must contain it. Reinstall ${package} with its "
      "documentation, or build for this release alone with -DVIPD_PORTABLE=OFF.")
  endif()
  install(FILES ${copyright} DESTINATION ${licences} RENAME ${name}.txt)
endfunction()

# Sets the variable NAME_archive to the path of a library's archive.
macro(find_archive name file package licence)
  find_library(${name}_archive ${file})
  if(NOT ${name}_archive)
    message(FATAL_ERROR "${file} of the package ${package} is missing. ${prepare}")
  endif()
  add_licence(${name} ${package} "${licence}")
endmacro()

# Makes everything that uses the library PkgConfig::MODULE link the other arguments instead.
function(link_instead module)
  set_property(TARGET PkgConfig::${module} PROPERTY INTERFACE_LINK_LIBRARIES ${ARGN})
endfunction()

find_archive(libraft libraft.a libraft-dev "LGPL-3.0 with a linking exception")
find_archive(libuv libuv_a.a libuv1-dev "MIT; parts BSD-2-Clause, BSD-3-Clause and ISC")
find_archive(SQLite libsqlite3.a libsqlite3-dev "public domain")
find_archive(libyaml libyaml.a libyaml-dev "MIT")
find_archive(Expat libexpat.a libexpat1-dev "MIT")
find_archive(zlib libz.a zlib1g-dev "Zlib")
find_archive(libcap-ng libcap-ng.a libcap-ng-dev "LGPL-2.1-or-later")
find_archive(libseccomp libseccomp.a libseccomp-dev "LGPL-2.1-only")
find_archive(libbpf libbpf.a libbpf-dev "LGPL-2.1-only or BSD-2-Clause")
find_archive(libelf libelf.a libelf-dev "LGPL-3.0-or-later or GPL-2.0-or-later")
find_archive(libnl libnl-3.a libnl-3-dev "LGPL-2.1-only")
find_archive(libxcrypt libcrypt.a libcrypt-dev "LGPL-2.1-or-later")
add_licence(msgpack-c libmsgpack-dev "BSL-1.0") # Only inline functions of its headers are used.

add_library(arc4random STATIC src/packages/portable/arc4random.c)
target_link_libraries(arc4random PRIVATE vipd_options)

link_instead(UV ${libuv_archive})
link_instead(SQLITE ${SQLite_archive} m)
link_instead(YAML ${libyaml_archive})
link_instead(EXPAT ${Expat_archive} arc4random)
link_instead(ZLIB ${zlib_archive})
link_instead(CAPNG ${libcap-ng_archive})
link_instead(SECCOMP ${libseccomp_archive})
link_instead(BPF ${libbpf_archive} ${libelf_archive} ${zlib_archive})
link_instead(NL ${libnl_archive} m)
set(CRYPT ${libxcrypt_archive})

if(MICROHTTPD_FOUND)
  find_archive(libmicrohttpd libmicrohttpd.a libmicrohttpd-dev "LGPL-2.1-or-later")
  link_instead(MICROHTTPD ${libmicrohttpd_archive} gnutls)
endif()

if(JANSSON_FOUND AND CURL_FOUND)
  find_archive(Jansson libjansson.a libjansson-dev "MIT")
  link_instead(JANSSON ${Jansson_archive})
endif()

# Debian's libcurl has symbol versions, and that of RHEL has none. Programs that are linked against this stub load either without a
# warning. List only functions that libcurl 7.76 has.
if(CURL_FOUND)
  set(stub curl_easy_cleanup curl_easy_escape curl_easy_getinfo curl_easy_init curl_easy_perform curl_easy_reset curl_easy_setopt
    curl_easy_strerror curl_free curl_global_init curl_multi_add_handle curl_multi_cleanup curl_multi_info_read curl_multi_init
    curl_multi_perform curl_multi_poll curl_multi_remove_handle curl_slist_append curl_slist_free_all curl_version_info)
  list(TRANSFORM stub REPLACE "^.+$" "void \\0(void) {}\n")
  list(JOIN stub "" stub)
  file(CONFIGURE OUTPUT generated/curl_stub.c CONTENT "${stub}")
  add_library(curl_stub SHARED ${PROJECT_BINARY_DIR}/generated/curl_stub.c)
  set_target_properties(curl_stub PROPERTIES OUTPUT_NAME curl SOVERSION 4 LIBRARY_OUTPUT_DIRECTORY stubs)
  # With a path instead of a flag, CMake would make the programs of the build folder load the stub.
  link_instead(CURL -Wl,${PROJECT_BINARY_DIR}/stubs/libcurl.so)
  add_dependencies(PkgConfig::CURL curl_stub)
endif()

configure_file(src/packages/portable/licences.md.in linked-in.md @ONLY)
install(FILES ${PROJECT_BINARY_DIR}/linked-in.md DESTINATION ${licences} RENAME README.md)
foreach(licence LGPL-2.1 LGPL-3 GPL-3) # The LGPL-3 consists of additions to the GPL-3.
  install(FILES /usr/share/common-licenses/${licence} DESTINATION ${licences})
endforeach()
# An updated archive has the time at which Debian built it, which may be before the last link. Its version in this file does change.
set_property(TARGET vipd_options APPEND PROPERTY INTERFACE_LINK_DEPENDS ${PROJECT_BINARY_DIR}/linked-in.md)
