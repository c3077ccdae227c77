"""The modules of the features that most programs do not use. Each is imported on first use: `_rare.undo` is `_undo`."""
import importlib
from typing import TYPE_CHECKING

__all__ = ["erase", "item_changes", "keep", "load", "lock", "mapping", "member", "repair", "undo"]

if TYPE_CHECKING:
    from . import _erase as erase
    from . import _item_changes as item_changes
    from . import _keep as keep
    from . import _load as load
    from . import _lock as lock
    from . import _mapping as mapping
    from . import _member as member
    from . import _repair as repair
    from . import _undo as undo
else:
    def __getattr__(name: str) -> object:
        if name not in __all__:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        module = globals()[name] = importlib.import_module(f"._{name}", __package__)
        return module
