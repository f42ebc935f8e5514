# `cmake --build build/release --target vipd-faulty`: a member that lies, for tests/e2e/security/test_faulty.py.
add_executable(vipd-faulty EXCLUDE_FROM_ALL ${PROJECT_SOURCE_DIR}/src/daemon/main.c faulty.c)
target_link_libraries(vipd-faulty PRIVATE daemon)
target_link_options(vipd-faulty PRIVATE -Wl,--wrap=peers_send,--wrap=heartbeat_encode,--wrap=answer_encode)
