# Builds test_balance_rights once more, with eBPF programs from a newer clang, for tests/vm/programs. Only the two folders that include the
# skeletons are compiled again; the rest comes from the libraries.
if(NOT VIPD_UNIT_TESTS)
  return()
endif()
find_program(VIPD_NEW_CLANG NAMES clang-22)
if(NOT VIPD_NEW_CLANG)
  return()
endif()

bpf_skeletons(new_clang_ ${VIPD_NEW_CLANG})
get_target_property(fence_sources io_fence SOURCES)
get_target_property(balance_sources io_balance SOURCES)
add_executable(test_balance_rights_new_clang EXCLUDE_FROM_ALL tests/unit/io/test_balance_rights.c ${fence_sources} ${balance_sources})
target_include_directories(test_balance_rights_new_clang PRIVATE tests/unit/support)
# The skeletons come first, so that their headers are found before the product's.
target_link_libraries(test_balance_rights_new_clang PRIVATE new_clang_fence_skeleton new_clang_balance_skeleton daemon PkgConfig::CMOCKA)
