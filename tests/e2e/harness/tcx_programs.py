"""Attaches third-party eBPF programs to an interface's tcx attach point (Linux 6.6), as container networks do."""

import contextlib
import ctypes
import errno
import os
import struct

import kernel

INGRESS, EGRESS = 46, 47
SIDES = INGRESS, EGRESS
BPF_PROG_LOAD, BPF_PROG_ATTACH, BPF_PROG_DETACH, BPF_PROG_QUERY = 5, 8, 9, 16
SCHED_CLS, BEFORE, IDS_MAX = 3, 1 << 3, 64
SYS_BPF = 321 if os.uname().machine == "x86_64" else 280
LIBC = ctypes.CDLL(None, use_errno=True)
MARK = 0x77


def _call_bpf_syscall(command, attributes):
    buffer = ctypes.create_string_buffer(attributes, len(attributes))
    result = LIBC.syscall(SYS_BPF, command, buffer, len(attributes))
    if result < 0:
        raise OSError(ctypes.get_errno(), f"bpf({command})")
    return result, buffer.raw


def _encode_instruction(code, target=0, source=0, offset=0, value=0):
    return struct.pack("=BBhi", code, source << 4 | target, offset, value)


EXIT = _encode_instruction(0x95)
ACCEPT = _encode_instruction(0xB7) + EXIT  # This program returns TCX_PASS, which skips all later programs and all tc filters.


def _build_redirect_program(side):
    """Returns an eBPF program that redirects each packet once to the same interface and direction, and
    accepts the packet when it arrives the second time."""
    return b"".join(
        [
            _encode_instruction(0x61, 2, 1, 8),  # Load skb->mark into r2.
            _encode_instruction(0x15, 2, 0, 6, MARK),
            _encode_instruction(0xB7, 2, value=MARK),
            _encode_instruction(0x63, 1, 2, 8),
            _encode_instruction(0x61, 1, 1, 40),  # Load skb->ifindex into r1.
            _encode_instruction(0xB7, 2, value=int(side == INGRESS)),  # Set the flags in r2 to BPF_F_INGRESS or 0.
            _encode_instruction(0x85, value=23),  # Call bpf_redirect().
            EXIT,
            ACCEPT,
        ]
    )


def attach_program(node, what, dev="eth0", first=False):
    """Attaches a program that "accepts" or "redirects" at ingress and egress. It goes after the existing programs, or before them if
    `first` is true."""

    def load_and_attach():
        index = kernel.links(node.netns)[dev].index
        for side in SIDES:
            code = ACCEPT if what == "accepts" else _build_redirect_program(side)
            code, licence = ctypes.create_string_buffer(code, len(code)), ctypes.create_string_buffer(b"GPL")
            where = ctypes.addressof(code), ctypes.addressof(licence)
            load = struct.pack("=IIQQIIQIIQ", SCHED_CLS, len(code) // 8, *where, 0, 0, 0, 0, 0, 0)
            program = _call_bpf_syscall(BPF_PROG_LOAD, load)[0]
            try:
                _call_bpf_syscall(BPF_PROG_ATTACH, struct.pack("=IIIIIIQ", index, program, side, BEFORE if first else 0, 0, 0, 0))
            finally:
                os.close(program)

    kernel.inside(node.netns, load_and_attach)


def list_program_ids(node, dev="eth0", side=INGRESS):
    """Returns the ids of the attached tcx programs, in the order in which they run."""

    def query_program_ids():
        ids = (ctypes.c_uint32 * IDS_MAX)()
        index = kernel.links(node.netns)[dev].index
        try:
            told = _call_bpf_syscall(BPF_PROG_QUERY,
                                     struct.pack("=IIIIQIIQQQQ", index, side, 0, 0, ctypes.addressof(ids), IDS_MAX, 0, 0, 0, 0, 0))[1]
        except OSError as error:
            if error.errno == errno.ENOENT:
                return []
            raise
        return list(ids[: struct.unpack_from("=I", told, 24)[0]])

    return kernel.inside(node.netns, query_program_ids)


def detach_programs(node, dev):
    """Detaches as many programs as the interface has, each time the last one."""
    index = kernel.links(node.netns)[dev].index
    for side in SIDES:
        attributes = struct.pack("=IIIIIIQ", index, 0, side, 0, 0, 0, 0)
        for _ in list_program_ids(node, dev, side):
            with contextlib.suppress(FileNotFoundError):  # The daemon may have detached one since they were listed.
                kernel.inside(node.netns, lambda attributes=attributes: _call_bpf_syscall(BPF_PROG_DETACH, attributes))


def kernel_supports_tcx():
    """Returns whether the kernel supports tcx."""
    try:
        _call_bpf_syscall(BPF_PROG_QUERY, struct.pack("=IIIIQIIQQQQ", 1, INGRESS, 0, 0, 0, 0, 0, 0, 0, 0, 0))
    except OSError as error:
        return error.errno == errno.ENOENT
    return True
