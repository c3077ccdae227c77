#pragma once

#include <atomic>
#include <cstdint>
#include <istream>
#include <map>
#include <optional>
#include <ostream>
#include <string>
#include <vector>

#include "base/cli/flags.h"
#include "base/status.h"
#include "cmd/history/object_flags.h"
#include "cmd/history/point.h"
#include "cmd/history/value_printer.h"
#include "strata/db.h"

// The commands history, diff and ttl, on any Db. stratactl runs them on a
// cluster, and stratautl on a directory. docs/history.md describes them.
namespace strata::history {

enum class OutputFormat { kText, kJson, kPlainJson };

// Where a command prints. The pointers are borrowed.
struct Screen {
  std::ostream* out = nullptr;
  std::ostream* err = nullptr;
  OutputFormat format = OutputFormat::kText;
  bool is_terminal = false;
  const std::map<std::string, std::string>* variables = nullptr;
  // Null if a signal ends the process by itself.
  const std::atomic<bool>* interrupted = nullptr;
  std::istream* in = nullptr;
  // If true, hints do not look for similar keys, because each read of an
  // archive may replay it.
  bool reads_archive = false;
};

// The flags that the commands share.
struct CommonArguments {
  std::optional<std::string> key = std::nullopt;  // unset: all keys
  bool prefix = false;  // `key` is the value of --prefix
  std::string color = "auto";
  ValueArguments values = {};
  ObjectFlags objects = {};
  // If the Kubernetes flags in `objects` are given, these names from
  // ObjectNames take the place of `key`.
  std::vector<std::string> names = {};
  bool show_status = false;
};

inline constexpr char kKeyWithPrefixError[] =
    "pass either a key or --prefix PREFIX, not both";

struct LogArguments : CommonArguments {
  Point since = {};
  Point until = {};
  std::optional<std::string> user = std::nullopt;
  std::optional<std::string> by = std::nullopt;
  std::optional<std::string> manager = std::nullopt;
  std::optional<std::string> contains = std::nullopt;
  std::optional<std::string> contains_file = std::nullopt;
  uint64_t limit = 0;
  bool patch = false;
};

struct DiffArguments : CommonArguments {
  Point since = {};
  Point until = {};
  bool keys_only = false;
};

// `color` is the value of --color.
Palette PaletteFor(const Screen& screen, const std::string& color);

// The arguments outlive the flags. Each program sets `key` or `names`, and adds
// --user.
void AddLogFlags(LogArguments* arguments, line::Flags* flags);
void AddDiffFlags(DiffArguments* arguments, line::Flags* flags);
void AddDeadlineFlags(CommonArguments* arguments, line::Flags* flags);

Status ShowLog(Db* db, const LogArguments& arguments, const Screen& screen);
Status ShowDiff(Db* db, const DiffArguments& arguments, const Screen& screen);
// One key's deadline, or NotFound; or the keys of a range that have one.
Status ShowDeadlines(Db* db, const CommonArguments& arguments,
                     const Screen& screen);

}  // namespace strata::history
