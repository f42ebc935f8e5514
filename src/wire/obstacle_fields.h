#ifndef VIPD_WIRE_OBSTACLE_FIELDS_H
#define VIPD_WIRE_OBSTACLE_FIELDS_H

/* Encodes the obstacles of a VIP. The formats before OBSTACLES_FORMAT have a single obstacle, which consists
 * of a kind, a MAC address and an error code. */

#include "table/vip/obstacle.h"
#include "wire/fields.h"

extern const struct field OBSTACLES_FIELDS[];     /* the field table of struct obstacles */
extern const struct field VIP_OBSTACLES_FIELDS[]; /* the obstacles in a struct vip, with their times */

/* This table has the meaning of each kind of single obstacle, if its error code is 0. */
#define SINGLE_OBSTACLES_N 10
extern const struct obstacles SINGLE_OBSTACLES[SINGLE_OBSTACLES_N];

/* These functions return the kind and the error code of the single obstacle that stands for `obstacles`. */
unsigned single_obstacle_get_kind(const struct obstacles *obstacles);
unsigned single_obstacle_get_error(const struct obstacles *obstacles);

#endif
