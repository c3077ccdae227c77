#pragma once

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "base/check.h"
#include "base/random.h"
#include "base/testing/fake_env.h"
#include "engine/index/key_cursor.h"
#include "engine/index/layer_merge.h"

namespace strata::engine {

// A key index, and a list of each key's changes to compare it with.
class IndexModel {
 public:
  static constexpr size_t kValueBytes = 20;

  IndexModel() { index.set_options({.value_bytes = kValueBytes}); }

  Revision revision() const { return last_.main; }
  std::string path() const { return std::to_string(files_); }  // the last run's

  // `same_revision`: as the next operation of a transaction.
  void Put(const std::string& key, const std::string& value = "v",
           LeaseId lease = {}, bool same_revision = false) {
    const Change* const before = At(key, revision());
    Change change = {
        {NextId(same_revision), revision(), 1, ++puts_}, value, lease};
    if (before != nullptr) {
      change.state.create_revision = before->state.create_revision;
      change.state.version = before->state.version + 1;
    }
    keys_[key].push_back(change);
    CHECK_OK(index.Put(key, last_, value, lease,
                       [this](const KeyState&) { return puts_; }));
  }
  void Delete(const std::string& key, bool same_revision = false) {
    if (At(key, revision()) == nullptr) return;
    keys_[key].push_back({.state = {.id = NextId(same_revision)}});
    CHECK(index.Delete(key, last_).value());
  }
  void Freeze() {
    index.Freeze(revision());
    ended_ = true;
  }
  void Merge(LayerSpan layers) {
    ++files_;
    LayerMerge merge(
        layers, index.swept().revision, kValueBytes,
        {env.Open(path(), OpenMode::kCreateNew).value(), files_, 4096});
    index.Replace(merge.inputs(), merge.Finish().value(), index.swept());
  }
  void MergeAll() {
    Freeze();
    Merge(index.frozen());
  }

  // Returns whether the index lists exactly the changes that become unreadable.
  bool Compact(Revision at) {
    ended_ = true;
    std::vector<RemovedChange> listed, expected;
    for (std::string resume; !*index.ListRemoved(at, 7, &resume, &listed);) {
    }
    index.MarkSwept(at, listed.size());
    for (auto& [key, changes] : keys_) {
      while (!changes.empty()) {
        const KeyState oldest = changes[0].state;
        const bool replaced =
            changes.size() > 1 && changes[1].state.id.main <= at;
        if (!replaced && !(oldest.tombstone() && oldest.id.main < at)) break;
        expected.push_back({oldest.id.main, oldest.id.sub, oldest.tombstone()});
        changes.erase(changes.begin());
      }
    }
    return listed == expected;
  }

  // Does what `choice` selects. Returns false if a compaction is wrong.
  bool Step(uint64_t choice, const std::string& key, Random* random) {
    const size_t frozen = index.frozen().size();
    if (choice == 0) return Compact(ReadableRevision(random));
    if (choice <= 2) {
      Freeze();
    } else if (choice <= 4 && frozen > 0) {
      const size_t first = random->Below(frozen);
      Merge(index.frozen().subspan(first, 1 + random->Below(frozen - first)));
    } else if (choice % 3 == 0) {
      Delete(key, random->OneIn(3));
    } else {
      const auto fill = static_cast<char>(puts_);
      Put(key, std::string(random->Below(2 * kValueBytes), fill),
          LeaseId(static_cast<int64_t>(puts_ % 3) - 1), random->OneIn(3));
    }
    return true;
  }
  Revision ReadableRevision(Random* random) const {
    const uint64_t span = revision() - index.swept().revision;
    return revision() - static_cast<int64_t>(random->Below(span + 1));
  }

  // These return whether the index agrees with the model, or its error.
  StatusOr<bool> GetAgrees(const std::string& key, Revision at) const {
    RecordBuffer buffer;
    KeyRecord record;
    ASSIGN_OR_RETURN(const bool found,
                     index.Find(key, EndOf(at), &buffer, &record));
    return found && record.live() ? Matches(record, at)
                                  : At(key, at) == nullptr;
  }
  // Only for the keys that last changed at `since` or later.
  StatusOr<bool> WalkAgrees(const std::string& from, Revision at, bool reverse,
                            Revision since = {}) const {
    std::vector<std::string> walked, expected;
    for (const auto& [key, changes] : keys_) {
      const Change* const change = At(changes, EndOf(at));
      if ((from.empty() || (key < from) == reverse) && change != nullptr &&
          change->state.id.main >= since) {
        expected.push_back(key);
      }
    }
    KeyCursor cursor(index, EndOf(at), reverse, since);
    RETURN_IF_ERROR(cursor.Seek(from));
    while (cursor.Valid()) {
      if (cursor.record() != nullptr &&
          cursor.record()->newest.id.main >= since) {
        if (!Matches(*cursor.record(), at)) return false;
        walked.emplace_back(cursor.key());
      }
      RETURN_IF_ERROR(cursor.Next());
    }
    if (reverse) std::ranges::reverse(walked);
    return walked == expected;
  }
  StatusOr<bool> CountAgrees(const KeyRange& range) const {
    ASSIGN_OR_RETURN(uint64_t count, index.CountLive(range));
    for (const auto& [key, changes] : keys_) {
      count -= range.Contains(key) && At(key, revision()) != nullptr ? 1 : 0;
    }
    return count == 0;
  }
  // Counts in steps of `work`.
  StatusOr<bool> CountAgrees(const KeyRange& range, ChangeId at,
                             size_t work) const {
    uint64_t count = 0;
    std::string resume(range.key);
    for (bool done = false; !done;) {
      size_t left = work;
      ASSIGN_OR_RETURN(done,
                       index.CountSome(range, at, &left, &resume, &count));
    }
    for (const auto& [key, changes] : keys_) {
      count -= range.Contains(key) && At(changes, at) != nullptr ? 1 : 0;
    }
    return count == 0;
  }
  // The reads that skip what has not changed after `at`.
  bool SkipsAgree(const std::string& key, Revision at) const {
    return *CountAgrees({key, {"\0", 1}}, EndOf(at), 1000) &&
           *CountAgrees({key, ""}, EndOf(at), 1) &&
           *CountAgrees({"", key}, {at + 1, 0}, 1 + puts_ % 50) &&
           *WalkAgrees(key, revision(), puts_ % 2 == 0, at) &&
           *WalkAgrees(key, at, puts_ % 2 == 1, at - 3);
  }
  bool Agrees(const std::string& key, Revision at) const {
    index.Warm(std::vector<std::string_view>{"", key}, /*from_disk=*/false);
    return *GetAgrees(key, at) && *WalkAgrees(key, at, false) &&
           *WalkAgrees(key, at, true) && *CountAgrees({key, key + "\x7f"}) &&
           *CountAgrees({key, {"\0", 1}}) && SkipsAgree(key, at);
  }

  FakeEnv env{{.file_bytes_max = 16 << 20}};
  KeyIndex index;

 private:
  struct Change {
    KeyState state = {};
    std::string value = {};
    LeaseId lease = {};
  };

  ChangeId NextId(bool same_revision) {
    const bool continues = !std::exchange(ended_, false) && same_revision;
    last_ = continues ? ChangeId{last_.main, last_.sub + 1}
                      : ChangeId{last_.main + 1, 0};
    return last_;
  }
  const Change* At(std::string_view key, Revision at) const {
    const auto found = keys_.find(key);
    return found == keys_.end() ? nullptr : At(found->second, EndOf(at));
  }
  static const Change* At(const std::vector<Change>& changes, ChangeId at) {
    for (auto it = changes.rbegin(); it != changes.rend(); ++it) {
      if (it->state.id <= at) return it->state.tombstone() ? nullptr : &*it;
    }
    return nullptr;
  }
  bool Matches(const KeyRecord& record, Revision at) const {
    const Change* const change = At(record.key, at);
    if (change == nullptr) return false;
    const KeyState& state = record.newest;
    // A current, small value must come from the index.
    const bool has_value =
        record.Serves(/*keys_only=*/false) ||
        (at == revision() && change->value.size() <= kValueBytes);
    return state.id == change->state.id &&
           state.version == change->state.version &&
           state.create_revision == change->state.create_revision &&
           state.checksum == change->state.checksum &&
           (!record.Serves(/*keys_only=*/true) ||
            record.lease == change->lease) &&
           (!has_value || record.value == change->value);
  }

  std::map<std::string, std::vector<Change>, std::less<>> keys_;
  ChangeId last_ = {Revision(1), 0};
  bool ended_ = true;  // last_'s revision
  uint32_t puts_ = 0;
  uint64_t files_ = 0;
};

}  // namespace strata::engine
