"""The frames of a log segment, as wal/format.md has them."""


def frames(data):
    """(start, end, bytes of padding at the end) of each."""
    at = 0
    while at + 8 <= len(data):
        length = int.from_bytes(data[at : at + 8], "little")
        if length == 0:
            return
        padding = length >> 56 & 7 if length >> 63 else 0
        end = at + 8 + (length & (1 << 56) - 1) + padding
        yield at, end, padding
        at = end


def mark(data, start):
    """The offsets of the sync mark's value in the frame at `start`, if it has one."""
    value = range(start + 11, start + 16)
    is_long = all(byte & 0x80 for byte in data[value.start : value.stop - 1])
    return value if is_long and data[value.stop] == data[value.start - 1] else range(0)


def summed(data, end):
    """The offsets before `end` of bytes that count: no sum covers the padding
    or a mark, and a record is whole without them."""
    return [at for start, stop, padding in frames(data) for at in range(start, stop - padding)
            if at < end and at not in mark(data, start)]
