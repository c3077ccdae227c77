#pragma once

#include <memory>
#include <vector>

#include "engine/index/layer.h"

namespace strata::engine {

// Walks the keys of several layers in one direction, each key once. The layers
// must exist while it is used, and a change of one invalidates its position.
//
// It keeps one cursor for each layer, sorted by their keys and, for equal keys,
// newest layer first. The first matches_ are at the current key, and all others
// are past it. Next moves only those, and sorts each back in.
class MergeCursor {
 public:
  // `since`: see LayerCursor::SkipBefore. A key may then lack some of its
  // records.
  MergeCursor(LayerSpan layers, bool reverse, Recency since = {});

  // See LayerCursor. After an error the cursor is invalid.
  Status Seek(std::string_view key);
  [[gnu::always_inline]] Status Next() {
    if (valid_ != 1 || matches_ != 1) return NextOfSeveral();
    matches_ = 0;
    ASSIGN_OR_RETURN(const bool valid, sources_[0].cursor->Next());
    valid_ = matches_ = valid ? 1 : 0;
    return Status::Ok();
  }
  void EndWalk() {
    for (const Source& source : sources_) source.cursor->EndWalk();
  }
  size_t layers() const { return sources_.size(); }
  bool Valid() const { return matches_ > 0; }

  // The records of the current key, the newest layer's first.
  size_t size() const { return matches_; }
  const KeyRecord& operator[](size_t i) const {
    return sources_[i].cursor->record();
  }
  std::string_view key() const { return (*this)[0].key; }

  // Replaces `*changes` with the key's last change at or before `from`, if any,
  // and the later ones up to `to`; oldest first.
  Status Changes(Revision from, Revision to,
                 std::vector<KeyState>* changes) const;

 private:
  struct Source {
    std::unique_ptr<LayerCursor> cursor;
    size_t layer;
    bool equals_next = false;  // it is at the same key as the next source
  };

  Status NextOfSeveral();
  // Sorts source `i`, which has moved, into those after it.
  void Reorder(size_t i, bool valid);
  void CountMatches();

  const bool reverse_;
  // The first `valid_` are in the order of the walk; the others have ended.
  std::vector<Source> sources_;
  size_t valid_ = 0;
  size_t matches_ = 0;
};

}  // namespace strata::engine
