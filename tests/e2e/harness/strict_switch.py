"""A switch that shuts a port down when it sends too many ARP frames, as Cisco's dynamic ARP inspection does."""

import collections
import contextlib
import ctypes
import select
import socket
import struct
import threading

import kernel
from cluster import ip_batch

FRAMES_PER_S = 15
ETH_P_ALL, ETH_P_ARP = 0x0003, 0x0806
SO_ATTACH_FILTER, SO_TIMESTAMP = 26, 29
# This classic BPF program loads the EtherType, and accepts only ARP.
ARP_FILTER = [(0x28, 0, 0, 12), (0x15, 0, 1, ETH_P_ARP), (0x06, 0, 0, 64), (0x06, 0, 0, 0)]
POLL_S = 0.05

Frame = collections.namedtuple("Frame", "time text")


def open_capture(port):
    """Without the name of a port, the socket captures on all of them."""
    capture = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0 if port else socket.htons(ETH_P_ALL))
    program = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *instruction) for instruction in ARP_FILTER))
    capture.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER, struct.pack("HP", len(ARP_FILTER), ctypes.addressof(program)))
    capture.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMP, 1)
    if port:
        capture.bind((port, ETH_P_ALL))
    return capture


def describe_frame(frame):
    kind = "request" if frame[21] == 1 else "reply"
    return f"{kind} from {socket.inet_ntoa(frame[28:32])} for {socket.inet_ntoa(frame[38:42])}"


def receive_frame(capture):
    """Returns the name of the port by which the next frame has entered the bridge, and the frame. The name is None if the frame leaves."""
    frame, ancillary, _, source = capture.recvmsg(64, 64, socket.MSG_DONTWAIT)
    seconds, microseconds = struct.unpack("ll", ancillary[0][2])
    return None if source[2] == socket.PACKET_OUTGOING else source[0], Frame(seconds + microseconds / 1e6, describe_frame(frame))


@contextlib.contextmanager
def record_frames(bridge):
    """Yields a dictionary that has, for each port of the bridge, the ARP frames that have entered there so far."""
    frames, is_over = collections.defaultdict(list), threading.Event()

    def read_frames(capture):
        while not is_over.is_set():
            if select.select([capture], [], [], POLL_S)[0]:
                port, frame = receive_frame(capture)
                if port is not None:
                    frames[port].append(frame)

    with kernel.inside(bridge, lambda: open_capture(None)) as capture:
        thread = threading.Thread(target=read_frames, args=[capture])
        thread.start()
        try:
            yield frames
        finally:
            is_over.set()
            thread.join()


def describe_frames(frames):
    return "\n".join(f"  {frame.time - frames[0].time:.3f} s: {frame.text}" for frame in frames)


class StrictSwitch:
    """Watches the nodes' ports on the VIPs' link while its block runs. A port that it has shut down stays down.

    It counts in every span of one second, by the kernel's timestamps, so the load of the machine does not change a verdict."""

    def __init__(self, cluster):
        self.bridge = cluster.bridge
        self.frames = {node.name: [] for node in cluster}
        self.shut = {}  # For each node whose port is down, this has the frames that have exceeded the limit.
        self._captures = kernel.inside(self.bridge, lambda: {open_capture(f"p-{name}"): name for name in self.frames})
        self._ended = threading.Event()
        self._thread = threading.Thread(target=self._watch)

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, *_):
        self._ended.set()
        self._thread.join()
        for capture in self._captures:
            capture.close()
        assert not self.shut, "\n".join(self._describe_excess(name) for name in self.shut)

    def _describe_excess(self, name):
        return f"the switch has shut down the port of {name} after these frames:\n{describe_frames(self.shut[name])}"

    def _watch(self):
        while not self._ended.is_set():
            for capture in select.select(list(self._captures), [], [], POLL_S)[0]:
                with contextlib.suppress(OSError):  # A port that goes down reports an error once.
                    self._read_frame(capture)

    def _read_frame(self, capture):
        port, frame = receive_frame(capture)
        name = self._captures[capture]
        if port is None or name in self.shut:
            return
        self.frames[name].append(frame)
        latest = self.frames[name][-FRAMES_PER_S - 1 :]
        if len(latest) > FRAMES_PER_S and latest[-1].time - latest[0].time < 1:
            self.shut[name] = latest
            ip_batch([f"link set p-{name} down"], self.bridge)
