# Scenarios: events in, actions out, as text; one file a rule of the ownership protocol.
add_executable(scenario scenario.c)
target_include_directories(scenario PRIVATE ${PROJECT_SOURCE_DIR}/tests/unit/support)
target_link_libraries(scenario PRIVATE wire)
file(GLOB scenarios CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/rules/*.txt)
foreach(file ${scenarios})
  get_filename_component(name ${file} NAME_WE)
  add_test(NAME scenario_${name} COMMAND scenario ${file})
endforeach()
