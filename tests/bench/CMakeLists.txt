# The measuring programs of tests/bench/run.
foreach(name floor sweep traffic)
  add_executable(bench_${name} ${name}.c)
  target_link_libraries(bench_${name} PRIVATE vipd_options)
endforeach()
# The planner, alone.
add_executable(bench_plan plan.c)
target_link_libraries(bench_plan PRIVATE ownership)
# The library as its users see it: include/vipd alone.
add_executable(bench_changes changes.c)
target_link_libraries(bench_changes PRIVATE client)
# Which backend a client gets, alone; and a look into the kernel's tables.
add_executable(bench_spread spread.c)
target_link_libraries(bench_spread PRIVATE placement)
add_executable(bench_entries entries.c)
target_link_libraries(bench_entries PRIVATE vipd_options PkgConfig::BPF)
# Two empty programs in the place of the packet fence.
add_executable(bench_empty empty.c)
target_link_libraries(bench_empty PRIVATE vipd_options PkgConfig::BPF)
# A renewal of the nftables fence, alone.
add_executable(bench_renewal renewal.c)
target_link_libraries(bench_renewal PRIVATE io_fence)
