# The versions of libraft that vipd has been tested with, in the simulator and with the nemesis. Up to 0.22.0 libraft frees the
# entries of a rejected message twice, and 0.15 loses committed entries. After 0.22.1 the ownership of the memory in raft_step()'s
# events changes. To add a version, build with -DVIPD_ANY_LIBRAFT=ON, run `tests/run --only sim`, and then list it here.
set(libraft_good 0.22.1)
option(VIPD_ANY_LIBRAFT "Take a libraft that is not known to be good" OFF)
if(NOT RAFT_VERSION IN_LIST libraft_good AND NOT VIPD_ANY_LIBRAFT)
  message(FATAL_ERROR "libraft ${RAFT_VERSION} is not known to work with vipd; these are: ${libraft_good}. -DVIPD_ANY_LIBRAFT=ON takes it all the same.")
endif()

# Link libraft statically if possible, so that hosts need not install it: Debian 12 has it only in its backports.
find_library(libraft_archive libraft.a HINTS ${RAFT_LIBDIR})
if(libraft_archive)
  set_property(TARGET PkgConfig::RAFT PROPERTY INTERFACE_LINK_LIBRARIES ${libraft_archive})
endif()
