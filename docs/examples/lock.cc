// A lock for threads of one program or, with a Client, for several machines.
//
//   bazel run //docs/examples:lock -- /tmp/strata-example
#include "strata/lock.h"

#include <strata/db.h>

#include <chrono>
#include <cstdio>
#include <string>

#include "strata/session.h"
#include "strata/txn.h"

namespace {

int Fail(const strata::Status& status) {
  std::fprintf(stderr, "%s\n", status.ToString().c_str());
  return 1;
}

int Run(const std::string& directory) {
  auto opened = strata::Db::Open(directory);
  if (!opened.ok()) return Fail(opened.status());
  strata::Db* const db = opened->get();

  // A session's locks are released by Close(), or ten seconds after a crash.
  strata::SessionKeeper keeper;
  auto mine = strata::Session::Open(db, &keeper, {.ttl_seconds = 10});
  if (!mine.ok()) return Fail(mine.status());
  auto other = strata::Session::Open(db, &keeper, {.ttl_seconds = 10});
  if (!other.ok()) return Fail(other.status());

  strata::NamedLock lock(**mine, "jobs/nightly");
  if (strata::Status got = lock.Lock(std::chrono::seconds(20)); !got.ok()) {
    return Fail(got);
  }
  strata::NamedLock same(**other, "jobs/nightly");
  auto too = same.TryLock();
  if (!too.ok()) return Fail(too.status());
  std::printf("%s\n", *too ? "both have it" : "one has it");

  // Fencing: the put is applied only if the lock is still held.
  auto written = strata::Txn()
                     .If(lock.StillHeld())
                     .Then(strata::Put("report", "done"))
                     .Commit(db);
  if (!written.ok()) return Fail(written.status());
  std::printf("%s\n", written->succeeded ? "written" : "too late");

  if (strata::Status ended = (*mine)->Close(); !ended.ok()) return Fail(ended);
  too = same.TryLock();
  if (!too.ok()) return Fail(too.status());
  std::printf("%s\n", *too ? "the other has it" : "nobody has it");
  if (strata::Status ended = (*other)->Close(); !ended.ok()) return Fail(ended);
  if (strata::Status closed = db->Close(); !closed.ok()) return Fail(closed);
  return 0;
}

}  // namespace

int main(int argc, char** argv) {
  return Run(argc > 1 ? argv[1] : "strata-example");
}
