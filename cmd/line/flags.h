#ifndef STRATA_CMD_LINE_FLAGS_H_
#define STRATA_CMD_LINE_FLAGS_H_

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/loop.h"
#include "base/status.h"

namespace strata::line {

// One flag of a command, or of all.
struct Flag {
  std::string name;  // without dashes
  char letter = 0;   // -w; 0: none
  std::string help;
  std::string kind;           // "duration"; empty: a switch
  std::string shown_default;  // empty: nothing worth to be shown
  std::function<Status(const std::string& value)> set;
  std::vector<std::string> words = {};  // the values there are, for completion
  std::string group = "Options";        // its heading in the help
  bool is_unsigned = false;
  bool required = false;
  bool given = false;  // on the command line

  // May stand without a value, which is then "true".
  bool is_switch() const { return kind.empty(); }
};

// Flags in pflag's notation: "--limit 5", "--limit=5", "-w json",
// "-wjson", "-w=json", "--prefix", "--prefix=false". What a target holds when
// its flag is added is the default. Targets outlive the parse.
class Flags {
 public:
  using Number = std::variant<int32_t*, uint32_t*, int64_t*, uint64_t*>;

  // The help lists the flags that are added from now on under `title`.
  void Group(std::string title) { group_ = std::move(title); }

  // `name` is "limit", or "interactive,i" for one with a letter. The result is
  // valid until the next flag is added.
  Flag* Add(const std::string& name, bool* target, const std::string& help);
  Flag* Add(const std::string& name, std::string* target,
            const std::string& help);
  Flag* Add(const std::string& name, Number target, const std::string& help);
  // A number of bytes, with an optional unit: "2MiB".
  Flag* AddSize(const std::string& name, Number target,
                const std::string& help);
  // "1m30s"
  Flag* Add(const std::string& name, Duration* target, const std::string& help);
  // Separated by commas, or given several times.
  Flag* Add(const std::string& name, std::vector<std::string>* target,
            const std::string& help);
  // Completion offers `words`; the command itself checks the value.
  Flag* Add(const std::string& name, std::string* target,
            std::vector<std::string> words, const std::string& help);
  // Like the above, but the parser rejects other values.
  Flag* AddChoice(const std::string& name, std::string* target,
                  const std::vector<std::string>& words,
                  const std::string& help);

  // Null if there is none.
  Flag* Find(std::string_view name);
  const Flag* Find(std::string_view name) const;
  Flag* Find(char letter);
  bool Given(std::string_view name) const;
  const std::vector<Flag>& all() const { return flags_; }
  std::vector<Flag>& all() { return flags_; }

 private:
  Flag* New(const std::string& name, const std::string& kind,
            const std::string& help, std::string shown_default,
            std::function<Status(const std::string&)> set);

  std::vector<Flag> flags_;
  std::string group_ = "Options";
};

}  // namespace strata::line

#endif  // STRATA_CMD_LINE_FLAGS_H_
