# Fuzzing (README.md): target_NAME.c becomes fuzz_NAME. Here it is linked with replay.c and runs its seeds and corpus/NAME; with
# VIPD_LIBFUZZER (tests/fuzz/run sets it, and clang) it is linked with libFuzzer and with the product's pure parts built a
# second time: instrumented, and with smaller limits, as an empty table of full size costs more than all that is tested.
option(VIPD_LIBFUZZER "Link the fuzz targets with libFuzzer (clang)" OFF)

if(VIPD_LIBFUZZER)
  set(sanitizers address,undefined)
  file(GLOB_RECURSE fuzz_product CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/src/table/*.c
    ${PROJECT_SOURCE_DIR}/src/placement/*.c ${PROJECT_SOURCE_DIR}/src/ownership/*.c ${PROJECT_SOURCE_DIR}/src/wire/*.c
    ${PROJECT_SOURCE_DIR}/src/base/*.c ${PROJECT_SOURCE_DIR}/src/document/*.c ${PROJECT_SOURCE_DIR}/src/import/*.c
    ${PROJECT_SOURCE_DIR}/src/yaml_stream/*.c)
  list(FILTER fuzz_product EXCLUDE REGEX base/log.c) # the journal's library has no part in reading
  list(APPEND fuzz_product ${PROJECT_SOURCE_DIR}/src/notify/delivery_request.c ${PROJECT_SOURCE_DIR}/src/io/check/http_status.c ${PROJECT_SOURCE_DIR}/src/io/bgp/bird_session.c
    ${PROJECT_SOURCE_DIR}/src/io/bgp/bird_include.c
    ${PROJECT_SOURCE_DIR}/src/io/fence/nft/nft_name.c ${PROJECT_SOURCE_DIR}/src/io/fence/ebpf/tcx_name.c ${PROJECT_SOURCE_DIR}/src/io/fence/ebpf/verifier_log.c ${PROJECT_SOURCE_DIR}/src/io/net/nlparse.c ${PROJECT_SOURCE_DIR}/src/io/peers/seal.c ${PROJECT_SOURCE_DIR}/src/io/peers/tls.c ${PROJECT_SOURCE_DIR}/src/io/peers/tls_key.c)
  list(APPEND fuzz_product ${PROJECT_SOURCE_DIR}/src/io/check/http.c ${PROJECT_SOURCE_DIR}/src/io/check/result.c ${PROJECT_SOURCE_DIR}/src/io/check/dns.c)
  set_source_files_properties(${PROJECT_SOURCE_DIR}/src/io/check/http.c PROPERTIES COMPILE_DEFINITIONS VIPD_VERSION="fuzz")
  list(APPEND fuzz_product ${PROJECT_SOURCE_DIR}/src/units/container_client.c)
  foreach(noun access fingerprint route settings)
    list(APPEND fuzz_product ${PROJECT_SOURCE_DIR}/src/web/${noun}.c)
  endforeach()
  if(TARGET kubernetes)
    set(folder ${PROJECT_SOURCE_DIR}/src/kubernetes)
    file(GLOB kubernetes_product CONFIGURE_DEPENDS ${folder}/support/*.c ${folder}/read/*.c ${folder}/decide/*.c)
    list(APPEND fuzz_product ${kubernetes_product})
  endif()
  add_library(fuzz_product STATIC ${fuzz_product})
  target_include_directories(fuzz_product PUBLIC ${PROJECT_SOURCE_DIR}/src)
  target_compile_definitions(fuzz_product PUBLIC _GNU_SOURCE NODES_MAX=8 LINKS_MAX=20 LINK_NAMES_MAX=20 VIPS_MAX=64 SERVICES_MAX=4 PORTION_MIN=3 TABLE_HASH=256 HISTORY_MAX=32 HISTORY_NAMES_BYTES=256 KEPT_MAX=2 KEPT_BYTES_MAX=256 IMPORT_LINES_MAX=2000)
  target_compile_options(fuzz_product PUBLIC -O1 -g -fno-omit-frame-pointer -fsanitize=fuzzer-no-link,${sanitizers}
    -fno-sanitize-recover=undefined)
  target_link_options(fuzz_product INTERFACE -fsanitize=fuzzer-no-link,${sanitizers})
  target_link_libraries(fuzz_product PUBLIC crypt PkgConfig::MSGPACK PkgConfig::RAFT PkgConfig::YAML PkgConfig::EXPAT PkgConfig::ZLIB PkgConfig::OPENSSL PkgConfig::NL)
endif()

file(GLOB names CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} target_*.c)
list(TRANSFORM names REPLACE "^target_(.*)\\.c$" "\\1")
if(NOT TARGET kubernetes)
  list(FILTER names EXCLUDE REGEX "^kubernetes_")
endif()

# The build generates the seeds, with the same limits as the targets. Each target gets a directory, which may stay empty.
add_executable(fuzz_seeds seeds.c seeds_log.c seeds_peers.c seeds_outside.c)
if(VIPD_LIBFUZZER)
  target_link_libraries(fuzz_seeds PRIVATE fuzz_product)
else()
  target_link_libraries(fuzz_seeds PRIVATE io)
endif()
set(seeds ${CMAKE_CURRENT_BINARY_DIR}/seeds)
list(TRANSFORM names PREPEND ${seeds}/ OUTPUT_VARIABLE seed_directories)
add_custom_command(OUTPUT seeds.stamp
  COMMAND ${CMAKE_COMMAND} -E rm -rf ${seeds}
  COMMAND ${CMAKE_COMMAND} -E make_directory ${seed_directories}
  COMMAND fuzz_seeds ${seeds}
  COMMAND ${CMAKE_COMMAND} -E touch seeds.stamp
  DEPENDS fuzz_seeds VERBATIM)
add_custom_target(generate_fuzz_seeds DEPENDS seeds.stamp)

file(GLOB stored CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}/corpus corpus/*)
foreach(name ${names})
  set(source target_${name}.c)
  if(VIPD_LIBFUZZER)
    add_executable(fuzz_${name} ${source})
    target_link_libraries(fuzz_${name} PRIVATE fuzz_product)
    target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
  else()
    add_executable(fuzz_${name} ${source} replay.c)
    target_link_libraries(fuzz_${name} PRIVATE daemon import web notify units)
    set(inputs ${seeds}/${name})
    if(name IN_LIST stored)
      list(APPEND inputs ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
    endif()
    add_test(NAME fuzz_${name} COMMAND fuzz_${name} ${inputs})
  endif()
  if(name MATCHES "^kubernetes_")
    target_link_libraries(fuzz_${name} PRIVATE $<IF:$<BOOL:${VIPD_LIBFUZZER}>,PkgConfig::JANSSON,kubernetes>)
  endif()
  add_dependencies(fuzz_${name} generate_fuzz_seeds)
endforeach()
if(VIPD_LIBFUZZER)
  target_sources(fuzz_log PRIVATE mutate_log.c)
endif()
target_link_options(fuzz_config PRIVATE -Wl,--wrap=open)

if(NOT VIPD_LIBFUZZER)
  add_test(NAME fuzz_released COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/compare-released ${seeds})
endif()
