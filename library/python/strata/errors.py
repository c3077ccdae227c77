"""The exceptions of Strata. Except for the last four, they correspond to gRPC's status codes."""


class Error(Exception):
    """The base class of all errors from a store."""

    code = 2  # the C API's error code
    reason = ""  # tells errors of one class apart, such as "lock_held"; see <strata/reason.h>
    _text = ""

    @property
    def message(self) -> str:
        """etcd's message, where etcd has this error. str() adds any hint, and is the one to print."""
        return super().__str__()

    def __str__(self) -> str:
        return self._text or self.message


class CanceledError(Error):
    """The operation was canceled."""

    code = 1


class InvalidArgumentError(Error, ValueError):
    """A request or an option is invalid, or exceeds a limit."""

    code = 3


class DeadlineExceededError(Error, TimeoutError):
    """The cluster did not respond in time. A write may have been applied."""

    code = 4


class NotFoundError(Error):
    """A lease, store or file does not exist. A missing key is not an error."""

    code = 5


class AlreadyExistsError(Error):
    """A store or file exists already."""

    code = 6


class PermissionDeniedError(Error):
    """The user may not access the key or the file."""

    code = 7


class ResourceExhaustedError(Error):
    """The quota is exceeded, or the disk is full."""

    code = 8


class FailedPreconditionError(Error):
    """The store's state does not allow the call; for example, it is read-only."""

    code = 9


class AbortedError(Error):
    """The operation gave up, and may succeed if it is started again."""

    code = 10


class OutOfRangeError(Error):
    """The revision is not readable, or a number is too large."""

    code = 11


class UnimplementedError(Error):
    """The store does not support the call."""

    code = 12


class InternalError(Error):
    """An unexpected failure inside the store."""

    code = 13


class UnavailableError(Error):
    """The directory is locked, or no member can be reached. A remote write may have been applied."""

    code = 14


class DataLossError(Error):
    """Stored data is damaged, or the disk has failed."""

    code = 15


class UnauthenticatedError(Error):
    """The cluster did not accept the token."""

    code = 16


class ClosedError(Error):
    """The store, view, iterator or watch has been closed."""

    code = 100


class ForkedError(Error):
    """The object was inherited through fork(), and works only in the parent."""

    code = 101


class CompactedError(OutOfRangeError):
    """The revision has been compacted, and no rule keeps it for these keys. See Db.keep and Db.gaps."""

    code = 102


class OutOfMemoryError(Error, MemoryError):
    """The library could not allocate memory."""

    code = 103
