/* Fuzzes the parser for the invitation string that a user pastes to join a host to a cluster
 * (wire/invitation.h). */

#include <errno.h>
#include <string.h>

#include "fuzz.h"
#include "wire/invitation.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct invitation parsed, reparsed;
    char text[2 * INVITATION_TEXT_MAX], formatted[INVITATION_TEXT_MAX];

    if (size >= sizeof text) {
        return 0;
    }
    memcpy(text, data, size);
    text[size] = '\0';
    int err = invitation_parse(text, &parsed);
    int found = invitation_find_in_text(text, &reparsed);
    if (err != 0) {
        FUZZ_CHECK((err == -EINVAL || err == -EBADMSG) &&
                   (found == 0 || found == -EINVAL || found == -EBADMSG));
        return 0;
    }
    FUZZ_CHECK(found == 0 && memcmp(&parsed, &reparsed, sizeof parsed) == 0);
    FUZZ_CHECK(parsed.n >= 1 && parsed.n <= INVITATION_MEMBERS_MAX &&
               strnlen(parsed.cluster, NAME_SIZE) < NAME_SIZE);
    FUZZ_CHECK(strcmp(invitation_format(&parsed, formatted), text) == 0);
    FUZZ_CHECK(invitation_parse(formatted, &reparsed) == 0 && memcmp(&parsed, &reparsed, sizeof parsed) == 0);
    return 0;
}
