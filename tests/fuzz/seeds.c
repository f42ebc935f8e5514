/* Makes the seeds of the fuzz targets with the product's own encoders. The build runs it (README.md).
 *
 *   fuzz_seeds DIRECTORY   writes DIRECTORY/TARGET/seed-NAME */

#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "seeds.h"

static const char *directory;

void seed_need(bool good, const char *what)
{
    if (!good) {
        fprintf(stderr, "seeds: %s\n", what);
        exit(1);
    }
}

static void write_file(const char *path, const void *bytes, size_t len)
{
    FILE *file = fopen(path, "wb");

    seed_need(file != NULL && fwrite(bytes, 1, len, file) == len, path);
    seed_need(fclose(file) == 0, path);
}

void seed(const char *target, const char *name, const void *bytes, size_t len)
{
    char path[4096];
    int n = snprintf(path, sizeof path, "%s/%s", directory, target);

    seed_need(n > 0 && (size_t)n < sizeof path - 128 && len > 0, "the path is too long, or the seed is empty");
    seed_need(mkdir(path, 0777) == 0 || errno == EEXIST, path);
    snprintf(path + n, sizeof path - (size_t)n, "/seed-%s", name);
    write_file(path, bytes, len);
}

struct prefix seed_prefix(const char *text)
{
    struct prefix prefix;

    seed_need(prefix_parse(text, &prefix, NULL) == 0, text);
    return prefix;
}

struct endpoint seed_endpoint(const char *text)
{
    struct endpoint endpoint;

    seed_need(endpoint_parse(text, &endpoint) == 0, text);
    return endpoint;
}

int main(int argc, char **argv)
{
    if (argc != 2) {
        fprintf(stderr, "usage: %s DIRECTORY\n", argv[0]);
        return 2;
    }
    directory = argv[1];
    seeds_log();
    seeds_peers();
    seeds_outside();
    return 0;
}
