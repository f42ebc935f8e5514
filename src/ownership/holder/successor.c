/* Finds the stateless VIPs that no other node could take over from this one. */

#include "ownership/holder/holder_private.h"

bool core_outlasts_hang(const struct core *core, int vip)
{
    return vip >= 0 && bit_get(core->successor.lacking, (unsigned)vip);
}
