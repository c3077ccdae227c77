"""The result of the calls of strata.aio that open something."""
import contextlib
from collections.abc import Coroutine, Generator
from typing import Any, TypeVar

Opened = TypeVar("Opened", bound=contextlib.AbstractAsyncContextManager[Any])


class Opening(Coroutine[Any, Any, Opened]):
    """A coroutine that also works in `async with`, which then closes its result."""

    def __init__(self, coroutine: Coroutine[Any, Any, Opened]) -> None:
        self._coroutine = coroutine

    def __await__(self) -> Generator[Any, None, Opened]:
        return self._coroutine.__await__()

    def send(self, value: Any) -> Any:
        return self._coroutine.send(value)

    def throw(self, *exception: Any, **keywords: Any) -> Any:
        return self._coroutine.throw(*exception, **keywords)

    def close(self) -> None:
        self._coroutine.close()

    async def __aenter__(self) -> Opened:
        self._opened = await self._coroutine
        await self._opened.__aenter__()
        return self._opened

    async def __aexit__(self, *exception: Any) -> None:
        await self._opened.__aexit__(*exception)
