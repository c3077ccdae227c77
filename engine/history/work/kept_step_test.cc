#include "engine/history/work/kept_step.h"

#include <gtest/gtest.h>

namespace strata::engine {
namespace {

struct WorkCase {
  const char* rule;
  KeptBacklog backlog;
  KeptWork next;
};

using enum KeptWork;
constexpr WorkCase kWorkCases[] = {
    {"an idle store has no work", {}, kNone},
    {"a compaction needs a save", {.unsaved = true}, kSave},
    {"an idle store merges", {.merge_due = true}, kMerge},

    {"the check comes before all other work",
     {.buffer_unchecked = true,
      .removal_begun = true,
      .has_sweep = true,
      .unsaved = true},
     kCheckBuffer},
    {"a removal finishes before a sweep or a save",
     {.removal_begun = true, .has_sweep = true, .unsaved = true},
     kContinueRemoval},
    {"a sweep comes before a save, a new removal and a merge",
     {.has_sweep = true, .unsaved = true, .aged_due = true, .merge_due = true},
     kSweep},
    {"a sweep does not interrupt a save",
     {.has_sweep = true, .unsaved = true, .save_begun = true},
     kSave},
    {"a purge waits for its save",
     {.has_sweep = true, .purge_unsaved = true, .unsaved = true},
     kSave},

    {"a save comes before a new removal and a merge",
     {.unsaved = true, .aged_due = true, .merge_due = true},
     kSave},
    {"a removal has its turn after a save, and before a merge",
     {.unsaved = true, .saved_last = true, .aged_due = true, .merge_due = true},
     kBeginRemoval},
    {"a merge has its turn after a save",
     {.unsaved = true, .saved_last = true, .merge_due = true},
     kMerge},
    {"a save continues if no other work wants its turn",
     {.unsaved = true, .saved_last = true},
     kSave},
    {"a full buffer is merged before a save",
     {.unsaved = true, .merge_due = true, .buffer_full = true},
     kMerge},
    {"a full buffer does not block a save while merges are paused",
     {.unsaved = true, .buffer_full = true},
     kSave},

    {"on a full disk, a save overtakes the check and a removal",
     {.buffer_unchecked = true,
      .removal_begun = true,
      .unsaved = true,
      .lacks_space = true},
     kSave},
    {"on a full disk, a save takes no turns",
     {.unsaved = true,
      .saved_last = true,
      .aged_due = true,
      .merge_due = true,
      .buffer_full = true,
      .lacks_space = true},
     kSave},
    {"on a full disk, a sweep still comes before a save",
     {.has_sweep = true, .unsaved = true, .lacks_space = true},
     kSweep},
    {"on a full disk, the check continues if nothing is unsaved",
     {.buffer_unchecked = true, .lacks_space = true},
     kCheckBuffer},
    {"on a full disk, aged versions are removed",
     {.aged_due = true, .lacks_space = true},
     kBeginRemoval},
    {"on a full disk, nothing is merged",
     {.merge_due = true, .lacks_space = true},
     kNone},
};

TEST(NextKeptWorkTest, FollowsThePriorities) {
  for (const WorkCase& each : kWorkCases)
    EXPECT_EQ(NextKeptWork(each.backlog), each.next) << each.rule;
}

}  // namespace
}  // namespace strata::engine
