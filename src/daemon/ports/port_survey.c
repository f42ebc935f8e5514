/* Reads the sockets and the counts of clients. See port_survey.h. */

#include "daemon/ports/port_survey.h"

#include "daemon/context.h"

/* Returns 0 or a negative errno. */
static int read_host(struct port_survey *survey)
{
    int err = listeners_list(&survey->listeners);

    if (err < 0) {
        return err;
    }
    if (survey->n_idle_vips > 0) {
        err = connections_list_established(survey->idle_vips, (uint32_t)survey->n_idle_vips,
                                           &survey->connections);
    }
    if (err < 0 || survey->fence == nullptr) {
        return err;
    }
    int n_ports = fence_read_ports(survey->fence, survey->n_learnt, &survey->ports);
    survey->n_ports = (size_t)MAX(n_ports, 0);
    return MIN(n_ports, 0);
}

void port_survey_run(void *data)
{
    struct port_survey *survey = data;

    for (size_t i = 0; survey->fence != nullptr && i < survey->n_changes; i++) {
        const struct port_change *change = &survey->changes[i];

        fence_set_learnt_port(survey->fence, &change->at, change->is_udp, change->is_learnt);
    }
    nat_search_run(&survey->nat);
    survey->began_ms = daemon_now_ms();
    survey->has_failed = read_host(survey) < 0;
}

void port_survey_clear(struct port_survey *survey)
{
    free(survey->changes);
    free(survey->idle_vips);
    free(survey->listeners.items);
    free(survey->ports);
    free(survey->connections.items);
    *survey = (struct port_survey){0};
}
