# A unit test is one file tests/unit/LAYER/test_NAME.c with its own main. Its labels follow from what the file uses:
#   kernel   It makes network namespaces. Without root it is skipped, as a whole or in part.
#   timed    It has deadlines, because it uses sockets, processes or a clock. The others only compute.
# The label `long` marks those that compute for minutes with the sanitizers. `tests/run --quick` leaves them out.
set(kernel_pattern "#include \"(netns|fence_|balance_)")
set(timed_pattern "${kernel_pattern}|#include (<(uv|sys/socket|sys/wait)\\.h>|\"(io|daemon|client|web|notify|vipd))|clock_gettime")

file(GLOB_RECURSE unit_tests CONFIGURE_DEPENDS tests/unit/test_*.c)
if(NOT TARGET kubernetes)
  list(FILTER unit_tests EXCLUDE REGEX "/tests/unit/kubernetes/")
endif()
foreach(source ${unit_tests})
  get_filename_component(test ${source} NAME_WE)
  add_executable(${test} ${source})
  target_include_directories(${test} PRIVATE tests/unit/support)
  if(source MATCHES "/tests/unit/kubernetes/")
    target_link_libraries(${test} PRIVATE kubernetes PkgConfig::CMOCKA)
  else()
    target_link_libraries(${test} PRIVATE daemon web notify units PkgConfig::CMOCKA)
  endif()
  add_test(NAME ${test} COMMAND ${test} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(${test} PROPERTIES SKIP_RETURN_CODE 77 LABELS unit)
  foreach(label kernel timed)
    file(STRINGS ${source} found REGEX "${${label}_pattern}" LIMIT_COUNT 1)
    if(found)
      set_property(TEST ${test} APPEND PROPERTY LABELS ${label})
    endif()
  endforeach()
endforeach()

# tests/run preloads this library to inject stalls. It has no sanitizers, because ctest loads it too.
add_library(preemption MODULE EXCLUDE_FROM_ALL tests/unit/support/preemption.c)
target_compile_definitions(preemption PRIVATE _GNU_SOURCE)
target_compile_options(preemption PRIVATE -Wall -Wextra)

set(long_tests test_plan_random test_snapshot)
set_property(TEST ${long_tests} APPEND PROPERTY LABELS long)
set_tests_properties(${long_tests} PROPERTIES COST 100)

# Optimising the tests' own code would take far longer than running it.
if(optimised)
  set_source_files_properties(${unit_tests} PROPERTIES COMPILE_OPTIONS "-O0;-U_FORTIFY_SOURCE;-UNDEBUG")
endif()
