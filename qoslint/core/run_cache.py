"""Module-level caches whose entries refer to the objects of a run, and so must not outlive it."""

from collections.abc import Callable
from functools import lru_cache
from typing import TypeVar, cast

_Function = TypeVar("_Function", bound=Callable[..., object])
_CLEARERS: list[Callable[[], None]] = []


def cache_for_run(maxsize: int) -> Callable[[_Function], _Function]:
    """Like `lru_cache`, but `clear_run_caches` empties the cache."""

    def decorate(function: _Function) -> _Function:
        cached = lru_cache(maxsize)(function)
        _CLEARERS.append(cached.cache_clear)
        return cast("_Function", cached)

    return decorate


def clear_run_caches() -> None:
    """Release what finished runs have cached. Another run only loses time."""
    for clear in _CLEARERS:
        clear()
