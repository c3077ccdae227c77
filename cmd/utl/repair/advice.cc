#include "cmd/utl/repair/advice.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/format.h"

namespace strata::utl {
namespace {

// The damage is in files that a start does not need.
void AdviseStart(const Facts& facts, std::vector<Advice>* all) {
  if (facts.rebuilds_log) {
    all->push_back({.action = "open the store, or start the member",
                    .why = "the log was not synced when its writer ended, and "
                           "a start rebuilds it from the db file",
                    .loses = "only the writes that were never synced"});
    return;
  }
  if (!facts.starts) return;
  std::string files;
  for (const std::string& file : facts.bad_snap_files) {
    files += (files.empty() ? "move away " : ", ") + file;
  }
  all->push_back(
      {.action = Format("{}start the member",
                        files.empty() ? "" : Format("{}, then ", files)),
       .why = "a trial start succeeded without the damaged data",
       .loses = "nothing"});
}

void AdviseOtherMembers(const Facts& facts, std::vector<Advice>* all) {
  if (facts.others.empty()) return;
  std::string names;
  for (const snapshot::MemberRecord& member : facts.others) {
    names += (names.empty() ? "" : ", ") +
             (member.name.empty() ? HexId(member.id.value()) : member.name);
    if (!member.peer_urls.empty())
      names += Format(" ({})", member.peer_urls[0]);
  }
  const bool known = facts.self != MemberId();
  const std::string add =
      "add the member again with member add, and start it with an empty data "
      "directory";
  const auto other_voters =
      std::ranges::count(facts.others, false,
                         &snapshot::MemberRecord::is_learner) -
      (known ? 0 : 1);
  Advice advice{
      .action = Format(
          "etcdctl member remove {}, {}",
          known ? HexId(facts.self.value()) : "ID (see etcdctl member list)",
          add),
      .why = Format(
          "the member then receives all data from the leader; the {} are {}",
          known ? "others" : "members", names),
      .loses =
          "nothing, provided that a majority of the other members is running"};
  if (other_voters < 1) return;  // learners cannot elect a leader
  if (other_voters == 1) {
    advice.action +=
        "; if the other voter has no quorum for that, restart it once with "
        "--force-new-cluster instead of the removal";
    advice.loses = "nothing that the other voter knows to be committed";
  }
  all->push_back(std::move(advice));
}

// A LevelDB cannot be repaired until it is a db file.
void AdviseConvert(const Facts& facts, std::vector<Advice>* all) {
  if (!facts.db.is_leveldb) return;
  all->push_back(
      {.action = "copy the data directory, run stratautl db convert --to btree "
                 "on the copy, and run db advice on the result",
       .why = Format("{} has not been examined", facts.db.path),
       .loses = "nothing yet"});
}

void AdviseBackups(const Facts& facts, std::vector<Advice>* all) {
  std::vector<BackupFacts> good;
  std::copy_if(facts.backups.begin(), facts.backups.end(),
               std::back_inserter(good),
               [](const BackupFacts& backup) { return backup.fault.empty(); });
  if (good.empty()) return;
  const BackupFacts& best = *std::max_element(
      good.begin(), good.end(),
      [](const auto& a, const auto& b) { return a.revision < b.revision; });
  all->push_back(
      {.action = Format("stratautl snapshot restore {} --data-dir NEW, with "
                        "each member's --name and --initial flags",
                        best.path),
       .why = Format("it is the newest of {} intact snapshots, at revision {}",
                     good.size(), best.revision),
       .loses = Format("all changes after revision {}", best.revision)});
}

void AdviseRepair(const Facts& facts, std::vector<Advice>* all) {
  if (facts.starts || facts.db.is_leveldb ||
      (!facts.db.exists && !facts.log.exists))
    return;
  constexpr std::string_view kInDirectory = "member/snap/db";
  std::string source = facts.has_data_dir ? facts.data_dir : facts.db.path;
  if (!facts.has_data_dir && source.ends_with(kInDirectory))
    source.replace(source.size() - kInDirectory.size(), kInDirectory.size(),
                   ".");
  std::string action =
      Format("stratautl db repair --data-dir {} --to NEW", source);
  if (!facts.wal_dir.empty()) action += Format(" --wal-dir {}", facts.wal_dir);
  if (facts.has_data_dir && !facts.others.empty()) {
    action = Format(
        "only if the other members are lost too, because it creates a new "
        "cluster: {} --quorum-lost",
        action);
  }
  all->push_back(
      {.action = action,
       .why = "it writes a working store from the intact pages, the index "
              "files and the log",
       .loses =
           facts.db.whole() && facts.log.GoesOnFrom(
                                   facts.db.states[facts.db.newest].applied)
               ? "nothing"
               : "only what none of those has, and its report names that"});
}

}  // namespace

std::vector<Advice> Advise(const Facts& facts) {
  std::vector<Advice> all;
  if (facts.whole()) return all;
  if (facts.copies_shared_log) {
    all.push_back(
        {.action = "move the data directory away, and start the instance with "
                   "an empty one",
         .why = "the directory is only a copy of a replication log",
         .loses = "nothing, provided that the log's database is intact"});
    return all;
  }
  AdviseStart(facts, &all);
  AdviseOtherMembers(facts, &all);
  AdviseRepair(facts, &all);
  AdviseConvert(facts, &all);
  AdviseBackups(facts, &all);
  return all;
}

}  // namespace strata::utl
