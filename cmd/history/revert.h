#pragma once

#include <istream>
#include <optional>
#include <string>

#include "base/cli/flags.h"
#include "base/cli/outcome.h"
#include "cmd/history/point.h"
#include "cmd/history/show.h"

// `revert`, for stratactl and stratautl.
namespace strata::history {

struct RevertArguments {
  std::optional<std::string> revision = std::nullopt;  // each program sets it
  std::optional<std::string> made_by = std::nullopt;
  std::optional<std::string> user = std::nullopt;
  std::optional<std::string> prefix = std::nullopt;
  Point since = {};
  Point until = {};
  RevertOptions options = {};  // without the selection
  std::string by = {};
  std::string etcd_prefix = readable::kDefaultEtcdPrefix;
  std::string connection = {};  // the flags for a suggested command
  bool raw = false;
  bool manifest = false;
  bool yes = false;
  bool patch = false;
  ValueArguments values = {};

  bool selects_span() const { return made_by || user || since.given(); }
  bool selects_everybody() const {
    return since.given() && !until.given() && !made_by && !user;
  }
};

// For the help.
inline constexpr char kRevertNotes[] =
    "Writes the inverse of the selected revisions as one new revision, and\n"
    "touches no other key. Shows the changes and asks first. Exits with 5 if\n"
    "it was declined, and with 7 if a key has another value by now. Several\n"
    "Kubernetes objects of one kind take a revision each.";

// `arguments` outlives the flags.
void AddRevertFlags(RevertArguments* arguments, line::Flags* flags);
// Returns the usage error, or an empty string.
std::string RevertProblem(const RevertArguments& arguments,
                          OutputFormat format);
// Asks on `in`. REQUIRES: there is no RevertProblem
line::Outcome RunRevert(Db* db, const RevertArguments& arguments,
                        const Screen& screen, std::istream* in);

}  // namespace strata::history
