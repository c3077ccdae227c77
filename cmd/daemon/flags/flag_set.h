#ifndef STRATA_CMD_DAEMON_FLAGS_FLAG_SET_H_
#define STRATA_CMD_DAEMON_FLAGS_FLAG_SET_H_

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

namespace strata {

// The type of a flag's value, as far as it matters before parsing.
enum class FlagKind {
  kText,      // used verbatim; all other kinds are trimmed
  kSwitch,    // may stand without a value, which is then "true"
  kNumber,    // a configuration file may use YAML's notation: 8e9
  kDuration,  // in a configuration file a plain number is nanoseconds
  kOther,
};

// One flag: how it is shown, and what it does with a value.
struct Flag {
  std::string name;  // without dashes
  std::string shown_default;
  std::string help;
  std::function<Status(const std::string& value)> set;
  FlagKind kind = FlagKind::kOther;
  bool hidden = false;  // neither shown nor suggested
  bool given = false;   // on the command line, by its variable or file
  // Given a non-empty value. Templates pass empty text for unset values.
  bool has_value = false;
};

// A value of a configuration file.
struct ConfigValue {
  std::string key;   // as the file has it, with its section: "auth: user"
  std::string flag;  // the flag that the key sets, if any
  std::string value;
  std::string problem = {};  // why the value is unusable; empty if usable
};

// What is wrong with a command line, and the exit code it deserves.
struct FlagError {
  int exit_code = 0;  // 0: nothing is wrong
  std::string text;
};

// Flags in groups, with etcd's rules: Go's notation, ETCD_ variables for those
// not given, and its words and exit codes for errors.
class FlagSet {
 public:
  // Settings with no effect, or a surprising one, are reported in `warnings`,
  // which must outlive the set.
  explicit FlagSet(std::vector<std::string>* warnings) : warnings_(warnings) {}

  // Flags added from now on are shown under `title`.
  void Group(std::string title);
  void Add(Flag flag);

  FlagError ParseArguments(const std::vector<std::string>& arguments);
  // Sets the flags that were not given from their variables.
  FlagError ParseEnvironment(const std::map<std::string, std::string>& env);
  // Ignores unknown keys as etcd does, but warns about them.
  FlagError ParseConfig(const std::vector<ConfigValue>& values);

  bool Given(std::string_view name) const;
  bool HasValue(std::string_view name) const;
  // "Member:\n  --name 'default'\n    Human-readable ...", as etcd shows it.
  std::string Help() const;

 private:
  struct Section {
    std::string title;
    std::vector<Flag> flags;
  };

  Flag* Find(std::string_view name);
  const Flag* Find(std::string_view name) const;
  Status Set(Flag* flag, const std::string& what, const std::string& value);
  std::vector<std::string> Names() const;  // excludes hidden flags
  FlagError Unknown(const std::string& name) const;

  std::vector<std::string>* const warnings_;
  std::vector<Section> sections_;
};

// Maps "data-dir" to "ETCD_DATA_DIR".
std::string VariableName(std::string_view flag);

}  // namespace strata

#endif  // STRATA_CMD_DAEMON_FLAGS_FLAG_SET_H_
