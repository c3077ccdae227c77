#pragma once

#include <optional>
#include <string>
#include <vector>

#include "tests/correctness/whole/follower.h"

namespace strata::whole {

// A moment at which `revision` was certainly current, by the true time.
struct Moment {
  Timestamp time = {};
  Revision revision = {};
};

// What a read has returned, and the keys that it says it has left out.
struct Listing {
  std::vector<Version> versions = {};
  std::vector<HistoryGap> gaps = {};
};

// Reads a store, and compares the results with the Truth, the test's model of
// the store. A read of the past must return the right result. It may be refused
// only below the floor of a selected key, which is the oldest revision that the
// store must still know. Otherwise a store that refuses every read would pass.
class Reader {
 public:
  // Reads no revision after `last`, if that is set.
  explicit Reader(const Scene& scene, std::optional<Revision> last = {})
      : scene_(scene), run_(*scene.run), truth_(*scene.truth), last_(last) {}

  // These choose what they read at random.
  void ReadPresent();
  void ReadPast();
  void Watch();
  // Reads each key's history, and each folder at some revisions.
  void ReadAll();
  void View(const Selection& selection, Revision revision);
  void WatchAfter(Revision after);

  Selection AnyFolder();
  // A key that the truth knows.
  Selection AnyKey();
  Selection AnySelection();
  // Returns a random revision. It prefers recent ones, and those near the
  // oldest revision at which the selected keys must still be readable.
  Revision AnyRevision(const Selection& selection);
  std::optional<Moment> AnyMoment();

  // Fails the run unless the store was allowed to forget the state of a
  // selected key at `revision`, and so to refuse the read with `error`.
  void CheckRefusal(const Status& error, const Selection& selection,
                    Revision revision);
  // The same check for Changes and Diff, which may also refuse to continue
  // across a purge.
  void CheckRefusalToContinue(const Status& error, const Selection& selection,
                              Revision after);
  // The same check for a read that names a time instead of a revision.
  void CheckRefusal(const Status& error, const Selection& selection,
                    const Moment& moment);
  // A read at `revision` must succeed if the store has to know all selected
  // keys from the returned revision on.
  static Revision NeededFor(Revision revision, bool by_time);

 private:
  Revision last() const { return last_.value_or(truth_.revision()); }

  // reader.cc: the state at one revision.
  void Get(const std::string& key, Revision revision);
  void Range(const Selection& selection, Revision revision);
  void ViewAtTime(const Selection& selection);
  void Diff(const Selection& selection, Revision from, Revision to);
  void ListRules();
  void CheckState(const Listing& got, const Selection& selection,
                  Revision revision, bool by_time = false);
  Status CheckGetMany(const Db* db, Revision revision, const Listing& listing);
  void CheckVersion(const Version* got, const std::string& key,
                    Revision revision);
  void CheckDeadline(const Version& got);
  // Returns whether `key` is in one of `gaps`, where the store reports its
  // history as unknown. The model must then allow the store to have forgotten
  // it.
  bool IsInGap(const std::string& key, const std::vector<HistoryGap>& gaps,
               Revision revision);

  // change_reader.cc: lists of changes.
  void History(const std::string& key);
  void Changes(const Selection& selection, Revision after, Revision until);
  void CheckChange(const WatchedChange& got);
  void CheckPrevious(const WatchedChange& got);
  std::vector<const Version*> ChangesOf(const Selection& selection,
                                        const ChangesOptions& options) const;

  const Scene scene_;
  Run& run_;
  Truth& truth_;
  const std::optional<Revision> last_;
};

}  // namespace strata::whole
