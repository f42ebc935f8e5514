#ifndef VIPD_BASE_DATA_FILES_H
#define VIPD_BASE_DATA_FILES_H

/* Names everything that vipd creates in its data directory. The daemon and `vipctl reset` share this list, so
 * a new file needs a name here and a row in DATA_FILES. */

#define DATA_FILE_DATABASE "vipd.db"
#define DATA_FILE_WAL DATA_FILE_DATABASE "-wal"
#define DATA_FILE_WAL_INDEX DATA_FILE_DATABASE "-shm"
#define DATA_FILE_ALIVE "alive"
#define DATA_FILE_CREDENTIAL "credential"
#define DATA_FILE_VOTERS "voters"
#define DATA_FILE_ROTATED_KEY "rotated.key"
#define DATA_FILE_UNFINISHED_KEY "rotated.key.new"
#define DATA_FILE_UPTIME "uptime"
#define DATA_FILE_UNFINISHED "unfinished" /* the new content of a file, until it is complete */
#define DATA_FILE_LOCK "lock"
#define DATA_DIRECTORY_BGP "bgp"
#define DATA_DIRECTORY_JOIN "joining"

/* The name of the configuration that the loser of a split brain saves. `time` is a string literal that stands
 * for the Unix time, such as a conversion of printf() or a pattern of fnmatch(). */
#define DATA_FILE_SPLIT_BRAIN(time) "split-brain-" time ".yaml"
/* The same for a node whose last log entries are replaced after a takeover. */
#define DATA_FILE_SUPERSEDED(time) "superseded-" time ".yaml"

struct data_file
{
    const char *name;
    bool is_directory;
};

/* This table lists everything with a fixed name, in the order of deletion. The database is deleted before its
 * write-ahead log, because without the log it would open with an older state. */
static const struct data_file DATA_FILES[] = {
    {DATA_FILE_DATABASE, false},       {DATA_FILE_WAL, false},        {DATA_FILE_WAL_INDEX, false},
    {DATA_FILE_ALIVE, false},          {DATA_FILE_CREDENTIAL, false}, {DATA_FILE_VOTERS, false},
    {DATA_FILE_UPTIME, false},         {DATA_FILE_UNFINISHED, false}, {DATA_FILE_ROTATED_KEY, false},
    {DATA_FILE_UNFINISHED_KEY, false}, {DATA_DIRECTORY_BGP, true},    {DATA_DIRECTORY_JOIN, true},
    {DATA_FILE_LOCK, false},
};

#endif
