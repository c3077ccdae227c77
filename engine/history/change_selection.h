#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/types.h"

// The arguments of Db::Changes as values, for the store, the server and the
// client alike.
namespace strata::engine {

// The size of the prefix that all keys in [begin, end) share. An empty `end` is
// no bound.
size_t StemSize(std::string_view begin, std::string_view end);

// The fields are those of ChangesOptions.
struct ChangeSelection {
  bool names_writer() const { return by.has_value() || user.has_value(); }
  bool names_keys() const {
    return !component.empty() || !skip_prefixes.empty();
  }
  bool filters() const { return deleted || names_writer() || names_keys(); }
  Status CheckLimits() const;
  // `rest` is the key after the StemSize of the range.
  bool AdmitsKey(std::string_view rest) const;
  // `Writer` is a Stamp or a WatchedChange.
  template <typename Writer>
  bool Admits(bool is_delete, const Writer& writer) const {
    return (is_delete || !deleted) && (!by || *by == writer.by) &&
           (!user || *user == writer.user);
  }

  bool prev_kv = false;
  bool keys_only = false;
  bool deleted = false;
  bool skip_gaps = false;
  std::optional<std::string> by = std::nullopt;
  std::optional<std::string> user = std::nullopt;
  std::string component = {};
  std::vector<std::string> skip_prefixes = {};
};

// What a read has left: the revisions in (after, until], without the first
// changes of the one that it is in. It is the same on all members.
//
// Say revision 8 wrote a, x, b and c, and a read of [a, d) has returned a and
// b. Then after = 7, taken = 2 and sequence = 3. A store resumes by `sequence`,
// which stays right if a is purged. etcd sends none, so there `taken` counts,
// and `key_hash` shows whether b is still the second.
struct ChangePosition {
  friend bool operator==(const ChangePosition&,
                         const ChangePosition&) = default;

  // Replaces the position with that of `token`, unless that is empty.
  Status ResumeAt(std::string_view token);
  // Applies the defaults of ChangesOptions, and refuses future revisions.
  Status Resolve(Revision current);
  std::string Token() const;

  bool done() const { return after >= until; }
  // The revision that is read next.
  Revision next() const { return reverse ? until : after + 1; }
  // Passes all revisions that are read before `revision`.
  void MoveTo(Revision revision) {
    if (revision == next()) return;
    (reverse ? until : after) = reverse ? revision : revision - 1;
    taken = sequence = key_hash = 0;
  }
  // Whether a change with this WatchedChange::sequence has been passed.
  bool HasPassed(Revision revision, uint32_t place) const {
    return revision == next() && sequence != 0 &&
           (reverse ? place >= sequence : place <= sequence);
  }

  Revision after = {};
  Revision until = {};
  bool reverse = false;
  uint64_t taken = 0;     // the selected changes of next() that were passed
  uint32_t sequence = 0;  // of the last one passed, selected or not; 0: unknown
  uint32_t key_hash = 0;  // without a `sequence`, of the last one taken
};

}  // namespace strata::engine
