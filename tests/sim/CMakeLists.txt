# The simulator (README.md): the product's own pure parts and its consensus, built a second time with smaller limits and
# with a RULE() that can be broken (rules.h).
file(GLOB sim_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.c)
file(GLOB_RECURSE sim_product CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/src/table/*.c
  ${PROJECT_SOURCE_DIR}/src/placement/*.c ${PROJECT_SOURCE_DIR}/src/ownership/*.c ${PROJECT_SOURCE_DIR}/src/wire/*.c
  ${PROJECT_SOURCE_DIR}/src/io/raft/consensus*.c ${PROJECT_SOURCE_DIR}/src/io/raft/replica.c
  ${PROJECT_SOURCE_DIR}/src/daemon/cluster/admission_rules.c ${PROJECT_SOURCE_DIR}/src/io/net/announcer.c
  ${PROJECT_SOURCE_DIR}/src/io/net/conflict_probes.c ${PROJECT_SOURCE_DIR}/src/io/net/arp_queue.c
  ${PROJECT_SOURCE_DIR}/src/io/net/arp_pacing.c)
list(APPEND sim_product ${PROJECT_SOURCE_DIR}/src/base/addr.c ${PROJECT_SOURCE_DIR}/src/base/duration.c ${PROJECT_SOURCE_DIR}/src/base/url.c ${PROJECT_SOURCE_DIR}/src/base/utf8.c
     ${PROJECT_SOURCE_DIR}/src/base/backoff.c ${PROJECT_SOURCE_DIR}/src/base/buffer.c ${PROJECT_SOURCE_DIR}/src/base/histogram.c ${PROJECT_SOURCE_DIR}/src/base/periods.c ${PROJECT_SOURCE_DIR}/src/base/secret.c
     ${PROJECT_SOURCE_DIR}/src/base/base64.c ${PROJECT_SOURCE_DIR}/src/base/json_string.c ${PROJECT_SOURCE_DIR}/src/base/unit_message.c
     ${PROJECT_SOURCE_DIR}/src/base/addr_error.c ${PROJECT_SOURCE_DIR}/src/base/document_tree.c ${PROJECT_SOURCE_DIR}/src/base/near.c
     ${PROJECT_SOURCE_DIR}/src/base/error_cause.c)
set_source_files_properties(${PROJECT_SOURCE_DIR}/src/daemon/cluster/admission_rules.c PROPERTIES COMPILE_DEFINITIONS VIPD_VERSION="sim")

function(simulator name)
  add_executable(${name} ${sim_sources} ${sim_product})
  target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR}/src ${CMAKE_CURRENT_SOURCE_DIR})
  target_compile_definitions(${name} PRIVATE _GNU_SOURCE NODES_MAX=8 LINKS_MAX=16 LINK_NAMES_MAX=16 VIPS_MAX=128 SERVICES_MAX=4 PORTION_MIN=3 TABLE_HASH=256 HISTORY_MAX=32 HISTORY_NAMES_BYTES=256 KEPT_MAX=2 KEPT_BYTES_MAX=256
    SESSIONS_MAX=256 SESSIONS_HASH=512 SESSIONS_ANSWERS_BYTES=4096 RELEASE_EXCEPTIONS_MAX=4)
  target_compile_options(${name} PRIVATE -include ${CMAKE_CURRENT_SOURCE_DIR}/rules.h -Wall -Wextra -Wshadow
    -Wconversion -Wswitch-enum -Wvla -Wmissing-prototypes -Wno-unused-parameter -Werror=unused-result ${ARGN})
  target_link_libraries(${name} PRIVATE PkgConfig::RAFT PkgConfig::MSGPACK)
endfunction()

# A sanitized build tests the simulator and the product's parts in it for the sanitizers' sake, on few seeds; the other one
# runs the lot (tests/run builds both).
if(VIPD_SANITIZE)
  # Not optimized: with the sanitizers that takes four times as long to compile, and the few seeds save little of it.
  simulator(sim_checked -fsanitize=address,undefined -fno-omit-frame-pointer -fno-sanitize-recover=undefined)
  target_link_options(sim_checked PRIVATE -fsanitize=address,undefined)
  add_test(NAME sim_checked COMMAND sim_checked --seeds 1..8 --faults 60)
  add_test(NAME sim_checked_faulty COMMAND sim_checked --faulty --seeds 2 --faults 40)
  add_test(NAME sim_checked_more COMMAND sim_checked --seeds 9..25 --faults 60)
  add_test(NAME sim_checked_faulty_more COMMAND sim_checked --faulty --seeds 3..4 --faults 40)
  set_tests_properties(sim_checked_more sim_checked_faulty_more PROPERTIES LABELS "long;release")
  return()
endif()
simulator(sim -O2 -g1)

# A few seeds of each mode below. Without --all, tests/run runs only these.
foreach(mode maintenance slow-kernel slow-disks "restarts;--faults;100" survival pair "reach;--faults;40"
    auto stalls answers faulty "loss;20;--seconds;120")
  list(GET mode 0 name)
  add_test(NAME sim_sample_${name} COMMAND sim --${mode} --seeds 1..4)
  set_tests_properties(sim_sample_${name} PROPERTIES LABELS sample)
endforeach()

# Adds a test that only a release runs.
function(add_release_test name)
  add_test(NAME ${name} COMMAND sim ${ARGN})
  set_tests_properties(${name} PROPERTIES LABELS "long;release" COST 50)
endfunction()

# Runs the seeds from `first` to `last` with the further arguments as options. CI runs those up to `last_in_ci`.
function(add_seeds name first last_in_ci last)
  add_test(NAME sim_${name} COMMAND sim ${ARGN} --seeds ${first}..${last_in_ci})
  set_tests_properties(sim_${name} PROPERTIES COST 10) # These start before the short tests.
  math(EXPR next "${last_in_ci} + 1")
  add_release_test(sim_${name}_more ${ARGN} --seeds ${next}..${last})
endfunction()

# 520 seeds, in parts that keep several processors busy.
add_seeds(seeds_1 1 50 130)
set_tests_properties(sim_seeds_1 PROPERTIES COST 100 LABELS long)
foreach(first RANGE 131 391 130)
  math(EXPR last "${first} + 129")
  add_release_test(sim_seeds_${first} --seeds ${first}..${last})
endforeach()
# A range that begins with seed 5 continues the sample above.
add_seeds(maintenance 5 12 60 --maintenance)
# No suspended unit continues after another node has run it.
add_seeds(units 1 6 100 --units --takeovers --restarts --faults 60)
# The kernel keeps additions waiting, and the node goes on meanwhile.
add_seeds(slow_kernel 5 12 60 --slow-kernel)
# A restarted daemon replaces the previous packet fence late, while that fence has the longer lease of a restart.
add_seeds(slow_kernel_restarts 61 72 120 --slow-kernel --restarts --faults 100)
# Syncs take up to five seconds: recoveries have bounds, planned moves no outage, and no healthy node is fenced.
add_seeds(slow_disks 5 18 72 --slow-disks)
# Announced restarts, with their longer leases, among the random faults.
add_seeds(restarts 5 15 60 --restarts --faults 100)
# Each node requests its own lease.
add_seeds(auto 1 10 40 --auto --restarts --faults 100)
add_seeds(auto_pair 1 10 40 --auto --pair --faults 60)
add_seeds(auto_loss 1 1 2 --auto --loss 10 --seconds 120)
add_seeds(patient 1 10 40 --patient --restarts --faults 100)
add_seeds(patient_pair 1 10 40 --patient --pair --faults 60)
add_seeds(patient_kinds 1 5 20 --patient --kinds --faults 30)
add_seeds(patient_loss 1 1 2 --patient --loss 10 --seconds 120)
add_seeds(auto_faulty 1 1 4 --auto --faulty --faults 60)
add_release_test(sim_stalls --stalls --seconds 1300 --seeds 5..6)
# Whenever the leader says that the loss of a node would be survived, it is.
add_seeds(survival 5 200 1850 --survival)
# Voters are replaced, promoted and demoted, and no node without a fault loses its lease.
add_seeds(voters 1 15 60 --voters)
add_seeds(voters_auto 61 66 90 --voters --auto)
# Two nodes with each kind of arbiter take over from each other, and at the end one of them is stopped for good.
add_seeds(pair 5 50 200 --pair)
add_seeds(pair_restarts 201 215 260 --pair --restarts --answers --faults 100)
# Hosts are switched off, an administrator takes over, and they return.
add_seeds(takeovers 1 40 200 --takeovers --faults 60)
# The pair of seed 100 has a lease that is shorter than two heartbeat intervals.
add_release_test(sim_takeovers_pair_first --takeovers --pair --faults 60 --seeds 1..60)
add_seeds(takeovers_pair 61 100 200 --takeovers --pair --faults 60)
# With few other faults, the returning hosts meet a side that serves.
add_seeds(takeovers_few_faults 1 40 200 --takeovers --faults 30)
# Stateless VIPs are served without a quorum, and the exclusive VIPs beside them keep their guarantee.
add_seeds(stateless 1 15 60 --stateless --faults 30)
add_seeds(stateless_pair 1 15 60 --stateless --pair --auto --faults 30)
# A node fails over early only if its probes of reachability have found the VIP.
add_seeds(stateless_early 1 15 60 --stateless --pair --auto --reach --faults 30)
# Clients judge the stateless VIPs.
add_test(NAME sim_clients COMMAND sim --failing-servers --auto --answers --seeds 1..3)
add_test(NAME sim_clients_fast_pair COMMAND sim --failing-servers --fast-failover --pair --seeds 1..10)
add_test(NAME sim_clients_unheard_owner COMMAND sim --fast-failover --blows cable,kill,hang --seeds 1..3)
add_test(NAME sim_clients_arp_limit COMMAND sim --arp-limit --auto --pair --blows power,idle-cable,room --seeds 3..4)
add_test(NAME sim_clients_owner_without_vote COMMAND sim --fast-failover --failing-servers --seeds 7027)
add_test(NAME sim_clients_leader_again COMMAND sim --fast-failover --failing-servers --seeds 7059)
add_test(NAME sim_clients_first_announcements COMMAND sim --arp-limit --failing-servers --auto --seeds 7351)
add_test(NAME sim_clients_several_dead_owners COMMAND sim --arp-limit --failing-servers --auto --seeds 7362)
add_test(NAME sim_clients_portions_after_the_quorum COMMAND sim --failing-servers --auto --seeds 15331)
add_test(NAME sim_clients_periodic_probe COMMAND sim --failing-servers --auto --seeds 15338)
add_test(NAME sim_clients_deaf_owner COMMAND sim --arp-limit --failing-servers --auto --pair --seeds 7185)
add_test(NAME sim_clients_many_vips COMMAND sim --many-vips --auto --pair --blows room --seeds 1)
# VIPs change their kind while hosts are cut off.
add_seeds(ports 1 10 60 --ports --faults 30)
add_seeds(ports_stateless 1 10 60 --ports --stateless --faults 30)
add_seeds(kinds 1 20 80 --kinds --faults 30)
add_seeds(kinds_pair 1 10 40 --kinds --pair --auto --faults 30)
# Nodes ask each other's VIPs: with nodes that die, and for long times in which none does.
add_seeds(reach 5 25 100 --reach --faults 40)
add_seeds(reach_long 1 2 10 --reach --loss 2 --seconds 600)
# Clients read, too, and all that clients are told is one history.
add_seeds(answers 5 12 60 --answers)
# One member tells wrong things.
add_release_test(sim_faulty --faulty --seeds 5..16)
# The modes combine. Each row has a name and the options. Together, the rows cover every pair of modes that modes.c accepts.
set(most "--maintenance --slow-kernel --restarts --answers --faults 30")
foreach(row
    "most                  ${most} --auto --reach --seeds 1..8"
    "most_takeovers        ${most} --auto --reach --takeovers --seeds 1..8"
    "most_pair             ${most} --auto --reach --pair --seeds 1..12"
    "most_pair_takeovers   ${most} --auto --pair --takeovers --seeds 1..18"
    "most_stateless        ${most} --auto --reach --stateless --seeds 1..8"
    "most_kinds            ${most} --auto --reach --kinds --seeds 1..8"
    "stateless_takeovers   --stateless --takeovers --faults 30 --seeds 14..33"
    "takeovers_answers     --takeovers --answers --faults 60 --seeds 1..20"
    "faulty                --faulty --auto --answers --maintenance --reach --faults 30 --seeds 3..5"
    "loss                  --loss 10 --seconds 20 --auto --answers --maintenance --reach --seeds 1..2"
    "survival              --survival --auto --answers --seeds 1..40"
    "stalls                --stalls --auto --answers --seeds 1..2"
    # Seeds 6, 12 and 13 wait for a restarted voter's longest promise. Seed 20 restarts a node just as it gets its lease.
    "auto_slow_disks       --slow-disks --auto --seeds 6..20"
    # Clients read while the data format rises, which must not start an endless series of barrier entries.
    "slow_disks_answers    --slow-disks --answers --seeds 1..3"
    # A leader whose disk hangs is replaced, and then an unsafe turn is waited for twice.
    "auto_maintenance      --auto --maintenance --seeds 478"
    # A maintenance is aborted, and nothing else changes. The VIPs must be evened out then.
    "aborted_maintenance   ${most} --reach --pair --takeovers --seeds 90"
    # All nodes of the winning branch have joined after the branches parted.
    "new_nodes_win         --takeovers --faults 30 --seeds 234"
    # A rival probes while the kernel adds the address.
    "rival_slow_kernel     --takeovers --restarts --slow-kernel --faults 30 --seeds 7310209"
    # The kernel would delay additions for longer than the final test of a pair allows.
    "pair_slow_kernel      ${most} --pair --takeovers --seeds 159")
  separate_arguments(row)
  list(REMOVE_ITEM row "")
  list(POP_FRONT row name)
  add_test(NAME sim_combined_${name} COMMAND sim ${row})
endforeach()
foreach(modes "slow-disks;survival" "stalls;maintenance" "faulty;slow-kernel" "loss=10;pair")
  list(GET modes 0 first)
  list(GET modes 1 second)
  add_test(NAME sim_refuses_${second} COMMAND sim --${first} --${second} --seeds 1)
  set_tests_properties(sim_refuses_${second} PROPERTIES PASS_REGULAR_EXPRESSION "cannot be combined with --${second}, because")
endforeach()
# Four hours in which every fifth packet is lost, and nobody dies: nobody is fenced.
add_seeds(loss 1 1 28 --loss 20 --seconds 600)
# A seed replays byte for byte, in one process and in two; one that fails prints its schedule, shortened.
add_test(NAME sim_twice COMMAND sim --twice 7)
add_test(NAME sim_replay COMMAND sh -c
  "a=$($<TARGET_FILE:sim> --trace 3 | sha256sum) && b=$($<TARGET_FILE:sim> --trace 3 | sha256sum) && test \"$a\" = \"$b\"")
add_test(NAME sim_shortens COMMAND sim --break N4 --seeds 1..64)
set_tests_properties(sim_shortens PROPERTIES PASS_REGULAR_EXPRESSION
  "200 faults planned\n  with [1-9]?[0-9] faults: [^\n]+, at [0-9.]+ s\n +[0-9.]+ [a-z-]+ +node=")

# Seeds that found something, with what they found (seeds/found.txt); they change their meaning with the code, and are kept
# because the shapes of their clusters and schedules were fruitful. With other luck: most of them are among the 520.
file(STRINGS ${CMAKE_CURRENT_SOURCE_DIR}/seeds/found.txt found REGEX "^[0-9]")
foreach(line ${found})
  string(REGEX MATCH "^[0-9]+" seed "${line}")
  add_test(NAME sim_seed_${seed} COMMAND sim --seeds ${seed} --luck 1)
endforeach()

# Each rule, broken: a violation, by the seed that is known for it or, where that is stale, by any. What is not here is redundant, or
# not about safety: README.md.
file(STRINGS ${CMAKE_CURRENT_SOURCE_DIR}/broken.txt broken REGEX "^[A-Z]")
foreach(line ${broken})
  if(NOT line MATCHES "^([A-Z0-9_,]+) +([0-9]+) +([0-9]+) +([0-9]+) +([a-z]+)")
    message(FATAL_ERROR "tests/sim/broken.txt: ${line}")
  endif()
  set(rules ${CMAKE_MATCH_1})
  set(seed ${CMAKE_MATCH_2})
  set(luck ${CMAKE_MATCH_3})
  set(within ${CMAKE_MATCH_4})
  set(kind ${CMAKE_MATCH_5})
  string(REPLACE "," "_and_" name ${rules})
  add_test(NAME sim_broken_${name} COMMAND sim --break ${rules} --want ${kind} --like ${seed} --luck ${luck}
    --seeds 1..${within})
  # A rare violation needs a search after most changes of the core. That tests the simulator, whereas scenarios test the rule.
  if(within GREATER 60)
    set_tests_properties(sim_broken_${name} PROPERTIES LABELS "long;release")
  endif()
endforeach()
