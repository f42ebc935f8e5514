/* vipd-kubernetes: the program of the chart's pods (docs/design/kubernetes.md). */

#include <signal.h>

#include "base/base.h"
#include "kubernetes/control/agent.h"
#include "kubernetes/pod/readiness.h"
#include "kubernetes/pod/supervisor.h"

#define EXIT_USAGE 2

static void print_usage(FILE *stream)
{
    fputs("usage: vipd-kubernetes [control | ready | --help | --version]\n\n"
          "Gives addresses to Kubernetes Services of type LoadBalancer. It runs only in the\n"
          "pods of vipd's Helm chart (docs/recipes/kubernetes-services.md). Without an\n"
          "argument, it supervises vipd and the controller.\n\n"
          "  control  run the controller\n"
          "  ready    exit with 0 if the pod is ready\n",
          stream);
}

int main(int argc, char **argv)
{
    const char *command = argc == 2 ? argv[1] : "";

    signal(SIGPIPE, SIG_IGN);
    if (argc == 1) {
        return supervisor_run();
    }
    if (streq(command, "control")) {
        return agent_run();
    }
    if (streq(command, "ready")) {
        return readiness_probe();
    }
    if (streq(command, "--version") || streq(command, "-V")) {
        printf("vipd-kubernetes %s\n", VIPD_VERSION);
        return EXIT_SUCCESS;
    }
    if (streq(command, "--help") || streq(command, "-h")) {
        print_usage(stdout);
        return EXIT_SUCCESS;
    }
    print_usage(stderr);
    return EXIT_USAGE;
}
