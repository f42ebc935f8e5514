/* Tests which old pod makes way for its successor. */

#include "kubernetes/decide/rollout.h"
#include "kubernetes_bed.h"

#define PODS_MAX 8

/* The pod's name is its Node, its state, and the last digit of its hostIP or `-`. The states are ready,
 * starting, waiting for the scheduler, and deleted. */
static struct kube_pod *make_pod(const char *name)
{
    char node = name[0];
    char state = name[1];
    const char *ports =
        name[2] == '-' ? ""
                       : FORMAT_TEMP("{'name':'metrics','hostPort':7401,'hostIP':'127.0.0.%c'}", name[2]);
    AUTO_FREE char *text = must_format(
        "{'metadata':{'namespace':'lb','name':'%.3sx','uid':'1','resourceVersion':'1'%s},"
        "'spec':{'nodeName':'%.*s','containers':[{'ports':[%s]}],'affinity':{'nodeAffinity':"
        "{'requiredDuringSchedulingIgnoredDuringExecution':{'nodeSelectorTerms':"
        "[{'matchFields':[{'key':'metadata.name','operator':'In','values':['%c']}]}]}}}},"
        "'status':{'conditions':[{'type':'Initialized','status':'True'},{'type':'Ready','status':'%s'}]}}",
        name, state == 'd' ? ",'deletionTimestamp':'2027-01-01T00:00:00Z'" : "", state == 'w' ? 0 : 1, &node,
        ports, node, state == 'r' || state == 'd' ? "True" : "False");
    AUTO_JSON json_t *json = parse_json(text);
    struct kube_pod *pod = object_read(&KUBE_POD, json);

    assert_non_null(pod);
    return pod;
}

static void test_a_pod_makes_way_only_for_its_port_and_only_alone(void **state)
{
    static const struct
    {
        const char *pods[PODS_MAX];
        const char *deleted;
    } CASES[] = {
        {{"ar1", "br1", "cr1"}, ""},
        {{"ar1", "br1", "bw1", "cr1"}, "br1x"},
        {{"ar1", "aw1"}, "ar1x"},
        {{"br1", "bw1", "ar1", "aw1"}, "ar1x"},
        /* The scheduler has another reason, or has not decided yet. */
        {{"ar1", "br1", "bw2"}, ""},
        {{"ar-", "br-", "bw-"}, ""},
        {{"ar-", "br-", "bw1"}, ""},
        {{"ar1", "bw1"}, ""},
        /* The update of another Node has not ended. */
        {{"ad1", "aw1", "br1", "bw1"}, ""},
        {{"aw1", "br1", "bw1"}, ""},
        {{"as1", "br1", "bw1"}, ""},
    };

    FOR_ALL(row, CASES) {
        struct kube_pod *pods[PODS_MAX];
        size_t n_pods = 0;

        for (; row->pods[n_pods] != NULL; n_pods++) {
            pods[n_pods] = make_pod(row->pods[n_pods]);
        }
        const struct kube_pod *pod = rollout_find_blocking_pod((const struct kube_pod *const *)pods, n_pods);
        assert_string_equal(pod != NULL ? pod->object.name : "", row->deleted);
        FOR_FIRST(each, pods, n_pods) {
            object_free(*each);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_pod_makes_way_only_for_its_port_and_only_alone),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
