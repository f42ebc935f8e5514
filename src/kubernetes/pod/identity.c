/* Reads and writes the node's files on the host. See identity.h. */

#include "kubernetes/pod/identity.h"

#include "base/data_files.h"
#include "kubernetes/pod/files.h"
#include "kubernetes/support/clock.h"
#include "kubernetes/support/memory.h"
#include "kubernetes/support/say.h"

#define ENROLMENT_SIZE 2048

static bool read_enrolment(const char *public_key, struct enrolment *ret)
{
    char text[ENROLMENT_SIZE];

    files_read_line(ENROLMENT_FILE, text, sizeof text);
    files_read_line(CLUSTER_KEY_FILE, ret->cluster.key, sizeof ret->cluster.key);
    AUTO_JSON json_t *json = json_loads(text, 0, NULL);
    TEXT_COPY(ret->cluster.founder, json_get_text(json, "founder"));
    TEXT_COPY(ret->member, json_get_text(json, "member"));
    FOR_JSON(item, json_object_get(json, "join")) {
        if (ret->n_join < JOIN_ENDPOINTS_MAX && json_is_string(item) &&
            endpoint_parse(json_string_value(item), &ret->join[ret->n_join]) == 0) {
            ret->n_join++;
        }
    }
    if (!streq(json_get_text(json, "public-key"), public_key) || !pod_is_public_key(ret->cluster.founder)) {
        return false;
    }
    return secret_is_cluster_key(ret->cluster.key) &&
           (ret->n_join > 0 || streq(ret->cluster.founder, public_key));
}

void identity_read(struct identity *ret)
{
    *ret = (struct identity){.has_database = files_exists(DATA_DIRECTORY "/" DATA_FILE_DATABASE)};
    files_read_line(PUBLIC_KEY_FILE, ret->public_key, sizeof ret->public_key);
    if (!pod_is_public_key(ret->public_key)) {
        ret->public_key[0] = '\0';
        return;
    }
    ret->is_enrolled = read_enrolment(ret->public_key, &ret->enrolment);
    if (!ret->is_enrolled) {
        ret->enrolment = (struct enrolment){0};
    }
}

bool identity_enrol(const char *public_key, const struct enrolment *enrolment)
{
    json_t *join = must_exist(json_array());

    FOR_FIRST(endpoint, enrolment->join, enrolment->n_join) {
        json_array_append_new(join, json_string(ENDPOINT_TEXT(endpoint)));
    }
    AUTO_JSON json_t *json = json_pack("{s:s, s:s, s:s, s:o}", "public-key", public_key, "founder",
                                       enrolment->cluster.founder, "member", enrolment->member, "join", join);
    AUTO_FREE char *text = must_exist(json_dumps(json, JSON_COMPACT));
    return files_write(CLUSTER_KEY_FILE, enrolment->cluster.key) && files_write(ENROLMENT_FILE, text);
}

bool identity_set_data_aside(void)
{
    AUTO_FREE char *directory = must_format(HOST_DIRECTORY "/set-aside-%" PRId64, clock_wall_ms());
    AUTO_FREE char *key_file = must_format("%s/cluster.key", directory);

    if (rename(DATA_DIRECTORY, directory) < 0 && errno != ENOENT) {
        say("cannot set the data aside: %s", strerror(errno));
        return false;
    }
    files_remove(PUBLIC_KEY_FILE);
    files_remove(ENROLMENT_FILE);
    (void)rename(CLUSTER_KEY_FILE, key_file); /* Otherwise the next enrolment replaces the file. */
    say("the data is now in %s, and this node starts as a new one", directory);
    return true;
}
