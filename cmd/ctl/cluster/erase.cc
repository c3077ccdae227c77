#include "client/store/erase.h"

#include <array>
#include <chrono>
#include <ctime>
#include <iomanip>
#include <memory>
#include <optional>
#include <ostream>
#include <string>
#include <string_view>

#include "base/text.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/history/coverage.h"
#include "strata/db.h"

namespace strata::ctl {
namespace {

// Prints a line for each step, and more while a step lasts.
class ErasePrinter {
 public:
  explicit ErasePrinter(std::ostream* err) : err_(err) {}

  bool operator()(const EraseProgress& now) {
    constexpr auto kInterval = std::chrono::seconds(5);
    static constexpr std::array<std::string_view, 4> kSteps = {
        "waiting for the compaction", "rewriting the index",
        "clearing the database file", "replacing the log"};
    const auto time = std::chrono::steady_clock::now();
    const bool same = now.member == last_.member && now.step == last_.step;
    if (same && time - printed_at_ < kInterval) return true;
    last_ = now;
    printed_at_ = time;
    *err_ << now.member << ": " << kSteps.at(static_cast<size_t>(now.step));
    if (same && now.step == EraseStep::kDatabase) {
      *err_ << ", " << (now.written_bytes >> 20) << " MiB written";
    }
    *err_ << (same && now.blocked ? ", waiting for a reader" : "") << std::endl;
    return true;
  }

 private:
  std::ostream* const err_;
  EraseProgress last_;
  std::chrono::steady_clock::time_point printed_at_;
};

void PrintRemnant(const Remnant& remnant, std::ostream& out) {
  out << "Not reached: ";
  if (!remnant.member.empty()) out << remnant.member << ": ";
  out << remnant.description;
  const std::time_t until = remnant.until;
  if (std::tm utc = {}; until != 0 && gmtime_r(&until, &utc) != nullptr) {
    out << ", until about " << std::put_time(&utc, "%FT%TZ");
  }
  out << "\n";
}

// Ends the sentence that says what was removed.
line::Outcome ReportRemnants(const EraseResult& erased, std::ostream& out) {
  out << (erased.remnants.empty() ? " from all members.\n"
                                  : ", except as follows.\n");
  for (const Remnant& remnant : erased.remnants) PrintRemnant(remnant, out);
  if (erased.keeps_deleted_keys) {
    out << "The keys that revision " << erased.revision
        << " deleted remain, without their values. To erase them, write to any "
           "key, compact, and erase again.\n";
  }
  return line::Outcome::Silently(static_cast<int>(
      erased.remnants.empty() ? line::Exit::kOk : line::Exit::kError));
}

line::Outcome EraseCompacted(Context& context) {
  if (!context.arguments.empty()) {
    return line::Outcome::BadArguments(
        "erase takes no arguments. It removes what has been compacted; to "
        "delete a key, use del, and to forget its past, purge");
  }
  ASSIGN_OR_RETURN(client::Channel* const channel, context.channel());
  const StatusOr<EraseResult> erased = client::EraseCluster(
      channel, context.client.call_timeout, ErasePrinter(context.err));
  if (!erased.ok()) return AsEtcdctl(erased.status());
  if (erased->revision == Revision()) {
    return FailedPreconditionError(
        "nothing has been compacted, so all history remains; run `" +
        context.program + " compaction REVISION` first");
  }
  *context.out << "Erased the history before revision " << erased->revision;
  return ReportRemnants(*erased, *context.out);
}

struct PurgeFlags {
  bool prefix = false;
  bool yes = false;
};

line::Outcome PurgeKeys(Context& context, const PurgeFlags& flags) {
  // An empty key may come from an unset shell variable.
  if (context.arguments.size() != 1 || context.arguments[0].empty())
    return line::Outcome::BadArguments("purge needs one key that is not empty");
  const std::string& key = context.arguments[0];
  const std::string name =
      (flags.prefix ? "the prefix " : "the key ") + QuotedShort(key, SIZE_MAX);
  ASSIGN_OR_RETURN(Db* const db, context.db());
  // Fails before the prompt if the user is not root, or the server is etcd.
  RETURN_IF_ERROR(AsEtcdctl(db->ListKeepRules().status()));
  *context.err << "This permanently removes the past of " << name
               << ". A current value stays.\nOther keys keep their history, "
                  "but etcd's clients see a compaction.\n";
  if (!flags.yes) {
    line::Outcome confirmed = Confirm(context, "Purge?");
    if (confirmed.exit_code() != 0) return confirmed;
  }
  const StatusOr<EraseResult> purged = db->Purge(
      {.key = key, .prefix = flags.prefix}, ErasePrinter(context.err));
  RETURN_IF_ERROR(AsEtcdctl(history::ShowingHint(purged.status())));
  *context.out << "Purged the past of " << name;
  return ReportRemnants(*purged, *context.out);
}

void AddPurge(Command* root) {
  const auto flags = std::make_shared<PurgeFlags>();
  Command* const purge = root->Add(
      "purge <key>", "Removes a key's past from the history and all files",
      Group::kCluster);
  purge->yields_abbreviations = true;
  purge->flags.Add("prefix", &flags->prefix,
                   "All keys that begin with the key");
  purge->flags.Add("yes,y", &flags->yes, "Do not ask for confirmation");
  purge->notes =
      "Delete or overwrite the key first: its current value stays. Other keys\n"
      "keep their history. As with `erase`, the exit status is 1 if a place\n"
      "was out of reach, and repeating the command is safe. Examples\n"
      "  purge conf/password\n"
      "  purge users/17/ --prefix --yes";
  purge->run = [flags](Context& context) {
    return SuggestUser(PurgeKeys(context, *flags));
  };
}

}  // namespace

void AddErase(Command* root) {
  Command* const erase = root->Add(
      "erase", "Removes compacted keys and values from all members' files",
      Group::kCluster);
  erase->notes =
      "Delete or overwrite the keys and compact first. The members keep\n"
      "serving, and are erased one at a time. The exit status is 1 if a place\n"
      "was out of reach, such as a member that is down, the archive, or kept\n"
      "history, which only `purge` removes. The output lists each. Repeating\n"
      "the command is safe. Example\n"
      "  erase --endpoints m1:2379";
  erase->run = [](Context& context) {
    return SuggestUser(EraseCompacted(context));
  };
  AddPurge(root);
}

}  // namespace strata::ctl
