# What `cmake --install` installs, and the target `package`. Files that name paths are made at the installation, so that they name
# those of its --prefix.
include(GNUInstallDirs)

# The client library, for other programs. Its file keeps its name, libvipd.so.0.2.0, as long as they can use it. It is of the same sources as vipctl's, with nothing to be seen of it but vipd_*.
file(GLOB libvipd_sources CONFIGURE_DEPENDS src/client/*.c)
list(APPEND libvipd_sources src/wire/control.c src/wire/value.c src/wire/value_bytes.c)
# The linker takes the tables of attributes, and what they refer to, from these archives.
set_target_properties(table base PROPERTIES POSITION_INDEPENDENT_CODE ON C_VISIBILITY_PRESET hidden)
set(libvipd_archives $<TARGET_FILE:table> $<TARGET_FILE:base>)
add_library(libvipd_objects OBJECT ${libvipd_sources})
target_link_libraries(libvipd_objects PRIVATE vipd_options PkgConfig::MSGPACK)
set_target_properties(libvipd_objects PROPERTIES POSITION_INDEPENDENT_CODE ON)
add_library(libvipd SHARED $<TARGET_OBJECTS:libvipd_objects>)
add_dependencies(libvipd table base)
target_link_libraries(libvipd PRIVATE ${libvipd_archives})
target_link_options(libvipd PRIVATE -Wl,--version-script=${PROJECT_SOURCE_DIR}/src/client/libvipd.map -Wl,-z,relro,-z,now
  $<$<NOT:$<BOOL:${VIPD_SANITIZE}>>:-Wl,-z,defs>) # the sanitizers' functions are the program's
set_target_properties(libvipd PROPERTIES OUTPUT_NAME vipd VERSION 0.2.0 SOVERSION 0
  LINK_DEPENDS ${PROJECT_SOURCE_DIR}/src/client/libvipd.map)
add_custom_command(OUTPUT libvipd.a DEPENDS table base libvipd_objects $<TARGET_OBJECTS:libvipd_objects> VERBATIM COMMAND_EXPAND_LISTS
  COMMAND ${CMAKE_LINKER} -r -o libvipd.o $<TARGET_OBJECTS:libvipd_objects> ${libvipd_archives}
  COMMAND ${CMAKE_OBJCOPY} --wildcard --keep-global-symbol=vipd_* libvipd.o
  COMMAND ${CMAKE_COMMAND} -E rm -f libvipd.a
  COMMAND ${CMAKE_AR} rcsD libvipd.a libvipd.o)
add_custom_target(libvipd_archive ALL DEPENDS libvipd.a)
add_dependencies(manual libvipd libvipd_archive) # with vipd and vipctl, all that an installation needs
if(TARGET vipd-kubernetes)
  add_dependencies(manual vipd-kubernetes)
endif()

install(TARGETS vipd DESTINATION ${CMAKE_INSTALL_SBINDIR})
install(TARGETS vipctl DESTINATION ${CMAKE_INSTALL_BINDIR})
install(DIRECTORY DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/vipd) # The packages take this folder, even if it is empty.
foreach(program vipd-web vipd-notify vipd-https vipd-fdstore vipd-units vipd-kubernetes) # vipctl and vipd look there, seen from themselves
  if(TARGET ${program})
    install(TARGETS ${program} DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/vipd)
  endif()
endforeach()
# The daemon finds the included programs where it finds those programs, so the build directory has them, too.
foreach(kind arbiter provider role)
  file(GLOB programs LIST_DIRECTORIES false CONFIGURE_DEPENDS src/programs/${kind}s/*)
  foreach(program ${programs})
    get_filename_component(name ${program} NAME)
    configure_file(${program} ${kind}-${name} COPYONLY)
    install(PROGRAMS ${program} DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/vipd RENAME ${kind}-${name})
  endforeach()
endforeach()
install(TARGETS libvipd LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR})
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/libvipd.a DESTINATION ${CMAKE_INSTALL_LIBDIR})
install(DIRECTORY include/vipd DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
file(RELATIVE_PATH from_pkgconfig /x/${CMAKE_INSTALL_LIBDIR}/pkgconfig /x/${CMAKE_INSTALL_INCLUDEDIR})
configure_file(src/client/libvipd.pc.in libvipd.pc @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/libvipd.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)

# Made twice: for the build directory, where tests look, and for the place of the installation.
set(placed src/daemon/vipd.service.in src/daemon/vipd.8.in src/cli/vipd-metrics.service.in src/web/vipd-web.service.in src/units/vipd-units.service.in)
foreach(file ${placed})
  get_filename_component(name ${file} NAME_WLE)
  configure_file(${file} ${name} @ONLY)
endforeach()
# The lock keeps concurrent installations with different prefixes from installing each other's files.
install(CODE "
  file(LOCK ${CMAKE_CURRENT_BINARY_DIR}/placed.lock)
  set(VIPD_VERSION ${VIPD_VERSION})
  set(CMAKE_INSTALL_FULL_SBINDIR \${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_SBINDIR})
  set(CMAKE_INSTALL_FULL_BINDIR \${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_BINDIR})
  set(CMAKE_INSTALL_FULL_LIBEXECDIR \${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_LIBEXECDIR})
  set(CMAKE_INSTALL_FULL_DOCDIR \${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_DOCDIR})
  foreach(file ${placed})
    get_filename_component(name \${file} NAME_WLE)
    configure_file(${PROJECT_SOURCE_DIR}/\${file} ${CMAKE_CURRENT_BINARY_DIR}/placed/\${name} @ONLY)
  endforeach()")
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/placed/vipd.service ${CMAKE_CURRENT_BINARY_DIR}/placed/vipd-metrics.service
  ${CMAKE_CURRENT_BINARY_DIR}/placed/vipd-web.service src/cli/vipd-metrics.timer src/cli/vipd-metrics-file.service
  ${CMAKE_CURRENT_BINARY_DIR}/placed/vipd-units.service src/units/vipd-units.socket
  src/io/bgp/vipd-bgp.service src/io/bgp/vipd-bgp.path DESTINATION lib/systemd/system)
install(FILES src/daemon/vipd.sysusers DESTINATION lib/sysusers.d RENAME vipd.conf)
install(FILES src/packages/needrestart.conf DESTINATION share/vipd/needrestart RENAME vipd.conf) # The packages put it into /etc.

install(FILES ${CMAKE_CURRENT_BINARY_DIR}/vipctl.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/placed/vipd.8 DESTINATION ${CMAKE_INSTALL_MANDIR}/man8)
install(FILES src/cli/vipctl.bash DESTINATION share/bash-completion/completions RENAME vipctl)
install(FILES src/cli/vipctl.zsh DESTINATION share/zsh/site-functions RENAME _vipctl)
install(FILES src/cli/vipctl.fish DESTINATION share/fish/vendor_completions.d)
install(FILES README.md DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(DIRECTORY docs DESTINATION ${CMAKE_INSTALL_DOCDIR}) # messages of both programs name its pages
# Users' scripts copy the programs from here.
install(DIRECTORY src/programs/providers/ src/programs/arbiters/ DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples USE_SOURCE_PERMISSIONS)
install(DIRECTORY cluster-examples DESTINATION ${CMAKE_INSTALL_DOCDIR} USE_SOURCE_PERMISSIONS)

# What making packages needs besides is no part of building. Where it is missing, it is installed before anything is built.
find_program(VIPD_DEBHELPER dh_installsysusers)
find_program(VIPD_SCANPACKAGES dpkg-scanpackages)
if(VIPD_DEBHELPER AND VIPD_SCANPACKAGES)
  add_custom_target(package COMMAND ${PROJECT_SOURCE_DIR}/src/packages/build ${CMAKE_CURRENT_BINARY_DIR} ${PROJECT_VERSION}
    COMMAND ${PROJECT_SOURCE_DIR}/src/packages/chart-archive ${CMAKE_CURRENT_BINARY_DIR}/packages
    DEPENDS vipd vipctl manual libvipd libvipd_archive USES_TERMINAL VERBATIM)
else()
  message(WARNING "no packages can be made yet: debhelper or dpkg-dev is missing. ${prepare}")
  add_custom_target(package COMMAND ${PROJECT_SOURCE_DIR}/tests/install build
    COMMAND ${CMAKE_COMMAND} ${CMAKE_CURRENT_BINARY_DIR}
    COMMAND ${CMAKE_COMMAND} --build ${CMAKE_CURRENT_BINARY_DIR} --target package USES_TERMINAL VERBATIM)
endif()
