/* Tests the reading of files and FIFOs, and the replacing of files, with base/file.c and base/file_text.c. */

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/file.h"
#include "base/file_text.h"

static char folder[] = "/tmp/vipd-file-XXXXXX";
static char fifo[64];

/* This thread acts as a program that writes its output to the FIFO while the test reads it. */
static void *write_fifo_in_two_pieces(void *unused)
{
    int fd = open(fifo, O_WRONLY | O_CLOEXEC);

    assert_int_equal(write(fd, "clus", 4), 4);
    assert_int_equal(write(fd, "ter: prod\n", 10), 10);
    close(fd);
    return unused;
}

static void test_fifo_is_read_until_its_writer_closes_it(void **state)
{
    char text[64] = "";
    pthread_t writer;

    assert_int_equal(pthread_create(&writer, NULL, write_fifo_in_two_pieces, NULL), 0);
    assert_int_equal(file_read(fifo, text, sizeof text), 14);
    assert_int_equal(pthread_join(writer, NULL), 0);
    assert_string_equal(text, "cluster: prod\n");
}

static void test_fifo_without_a_writer_fails_with_an_explanation(void **state)
{
    char text[64];

    assert_int_equal(file_read(fifo, text, sizeof text), -ENOLINK);
    assert_string_equal(file_error(ENOLINK), "it is a FIFO that no program writes to");
}

static void test_devices_are_read_and_directories_or_missing_files_fail(void **state)
{
    char text[8];

    assert_int_equal(file_read("/dev/null", text, sizeof text), 0);
    assert_int_equal(file_read("/dev/zero", text, sizeof text), sizeof text);
    assert_int_equal(file_read(folder, text, sizeof text), -EISDIR);
    assert_int_equal(file_read("/nonexistent", text, sizeof text), -ENOENT);
}

static void test_file_keeps_its_content_unless_the_new_one_is_written(void **state)
{
    char path[64];
    char new_path[64];
    char text[8] = "";

    snprintf(path, sizeof path, "%s/replaced", folder);
    snprintf(new_path, sizeof new_path, "%s/unfinished", folder);
    assert_int_equal(file_replace(path, new_path, "first", 5, nullptr), 0);
    assert_int_equal(file_replace(path, new_path, "two", 3, folder), 0);
    assert_int_equal(symlink(path, new_path), 0);
    assert_int_equal(file_replace(path, new_path, "third", 5, folder), -ELOOP);
    assert_int_equal(file_read(path, text, sizeof text), 3);
    assert_string_equal(text, "two");
    assert_int_equal(unlink(new_path), 0);
    assert_int_equal(unlink(path), 0);
}

static int create_folder_with_fifo(void **state)
{
    if (mkdtemp(folder) == NULL) {
        return -1;
    }
    snprintf(fifo, sizeof fifo, "%s/fifo", folder);
    return mkfifo(fifo, 0600);
}

static int remove_folder_with_fifo(void **state)
{
    return unlink(fifo) | rmdir(folder);
}

#define CONTENT(literal) (literal), sizeof(literal) - 1

static void test_utf16_is_decoded_only_if_it_is_valid_and_has_its_mark(void **state)
{
    static const struct
    {
        const char *content;
        size_t size;
        const char *text; /* NULL if the content is refused */
    } cases[] = {
        {CONTENT(""), ""},
        {CONTENT("\xff\xfe"), ""},
        {CONTENT("\xff\xfe\xe4\x00\xac\x20"), "\xc3\xa4\xe2\x82\xac"},
        {CONTENT("\xfe\xff\xd8\x3d\xdc\x04"), "\xf0\x9f\x90\x84"}, /* a surrogate pair */
        {CONTENT("\xff\xfex\0y"), "x"},                            /* a last character that is cut off */
        {CONTENT("\xff\xfe\x3d\xd8x\0"), NULL},                    /* an unpaired surrogate */
        {CONTENT("\xff\xfe\0\0x\0\0\0"), NULL},                    /* UTF-32 */
        {CONTENT("x\0y\0"), NULL},
        {CONTENT("\0x\0y"), NULL},
    };

    FOR_ALL(each, cases) {
        struct file_text text;
        int err = file_text_decode(each->content, each->size, &text);

        if (each->text == NULL) {
            assert_int_equal(err, -EILSEQ);
            continue;
        }
        assert_int_equal(err, 0);
        assert_int_equal(text.size, strlen(each->text));
        assert_memory_equal(text.bytes, each->text, text.size);
        file_text_clear(&text);
    }
}

static void test_text_file_in_any_supported_encoding_becomes_utf8(void **state)
{
    static const struct
    {
        const char *bytes;
        size_t size;
        bool is_unchanged;
    } cases[] = {{"a\n", 2, true},
                 {"\xef\xbb\xbf"
                  "a\n",
                  5, false},
                 {"\xff\xfe"
                  "a\0\n\0",
                  6, false},
                 {"\xfe\xff\0a\0\n", 6, false}};
    char path[96];
    bool is_unchanged;
    int error = 0;

    snprintf(path, sizeof path, "%s/text", folder);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        FILE *to = fopen(path, "we");
        assert_non_null(to);
        assert_int_equal(fwrite(cases[i].bytes, 1, cases[i].size, to), cases[i].size);
        assert_int_equal(fclose(to), 0);
        char *text = file_read_as_utf8(path, 8, &is_unchanged, &error);
        assert_non_null(text);
        assert_string_equal(text, "a\n");
        assert_int_equal(is_unchanged, cases[i].is_unchanged);
        free(text);
    }
    assert_null(file_read_as_utf8("/dev/zero", 8, NULL, &error));
    assert_int_equal(error, -EFBIG);
    assert_null(file_read_as_utf8("/nonexistent", 8, NULL, &error));
    assert_int_equal(error, -ENOENT);
    assert_int_equal(unlink(path), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_fifo_is_read_until_its_writer_closes_it),
        cmocka_unit_test(test_fifo_without_a_writer_fails_with_an_explanation),
        cmocka_unit_test(test_devices_are_read_and_directories_or_missing_files_fail),
        cmocka_unit_test(test_utf16_is_decoded_only_if_it_is_valid_and_has_its_mark),
        cmocka_unit_test(test_text_file_in_any_supported_encoding_becomes_utf8),
        cmocka_unit_test(test_file_keeps_its_content_unless_the_new_one_is_written),
    };

    return cmocka_run_group_tests(tests, create_folder_with_fifo, remove_folder_with_fifo);
}
