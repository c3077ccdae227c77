#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/testing/fake_env.h"
#include "strata/repair.h"
#include "tests/correctness/whole/follower.h"

// The endings of a test run. Each makes a new store from the tested one, by a
// restore, an import or a repair, and checks it against the Truth, which is the
// test's model of the store. Each function works on a copy of that model.
namespace strata::whole {

// Chooses at random whether the run ends with a restore, an import or a repair.
Topic DrawEnding(Run* run);

// Restores `source`, which is a backup file or an archive's URL.
void EndWithRestore(Run* run, const Truth& truth, Env* env,
                    const std::string& source, const std::string& directory);

// Exports the history of the closed store or the backup file, and imports it.
void EndWithImport(Run* run, const Truth& truth, Env* env,
                   const std::string& source, const std::string& directory);

// Damages several copies of the store in `directory`, and repairs each.
// `has_crashed` says that its last writes may be only in its log.
void EndWithRepairs(Run* run, const Truth& truth, const FakeEnv& disk,
                    const std::string& directory, bool has_crashed);

// A store that a restore, an import or a repair has made at the end of a run.
// No faults are injected into it.
class CopySite final : public Site {
 public:
  CopySite(Run* run, const Truth& truth, Env* env, std::string directory);

  Db* db() override { return db_.get(); }
  Truth& truth() { return truth_; }
  Scene scene() { return {.run = run_, .site = this, .truth = &truth_}; }

  // Reads all that is stored, and compares it with the model. If `last` is set,
  // it skips later revisions, which the model does not have. It reads
  // everything again after a compaction, and then checks the database file.
  void CheckAll(std::optional<Revision> last);
  // Closes the store, and runs `stratautl db check` on it.
  void CheckFile();

 private:
  Run* const run_;
  Truth truth_;
  Env* const env_;
  const std::string directory_;
  std::unique_ptr<Db> db_;
};

// Compares the current keys of a copied store with the model's last revision.
// Only a loss in the repair's `report`, or an expiry, may explain a difference.
void CheckPresent(const Scene& scene, const RepairReport& report);

// Runs stratautl on the files of `env`, and returns its output. It must
// succeed.
std::string RunUtl(Run* run, Env* env,
                   const std::vector<std::string>& arguments,
                   const std::string& input = "");

}  // namespace strata::whole
