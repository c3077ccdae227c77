#include "cmd/line/flags.h"

#include <algorithm>
#include <type_traits>

#include "base/strings.h"
#include "cmd/daemon/flags/flag_kinds.h"
#include "cmd/daemon/flags/values.h"
#include "cmd/line/numbers.h"
#include "server/stats/slow_log.h"

namespace strata::line {
namespace {

using Setter = std::function<Status(const std::string&)>;

// Rewords the errors of `set` as those of Go's strconv.`function`.
Setter AsStrconv(const char* function, Setter set) {
  return [function, set = std::move(set)](const std::string& value) {
    Status status = set(value);
    if (status.ok()) return status;
    return NumberError(function, value,
                       status.message() == "value out of range");
  };
}

strata::Flag NumberOf(Flags::Number target) {
  return std::visit([](auto* to) { return NumberFlag("", to, ""); }, target);
}

}  // namespace

Flag* Flags::New(const std::string& name, const std::string& kind,
                 const std::string& help, std::string shown_default,
                 Setter set) {
  Flag flag = {.name = name.substr(0, name.find(',')),
               .help = help,
               .kind = kind,
               .shown_default = std::move(shown_default),
               .set = std::move(set),
               .group = group_};
  if (flag.name.size() < name.size()) flag.letter = name.back();
  flags_.push_back(std::move(flag));
  return &flags_.back();
}

Flag* Flags::Add(const std::string& name, bool* target,
                 const std::string& help) {
  return New(name, "", help, *target ? "true" : "",
             AsStrconv("ParseBool", SwitchFlag("", target, "").set));
}

Flag* Flags::Add(const std::string& name, std::string* target,
                 const std::string& help) {
  return New(name, "text", help, *target, TextFlag("", target, "").set);
}

Flag* Flags::Add(const std::string& name, std::string* target,
                 std::vector<std::string> words, const std::string& help) {
  Flag* const flag = Add(name, target, help);
  flag->words = std::move(words);
  return flag;
}

Flag* Flags::AddChoice(const std::string& name, std::string* target,
                       const std::vector<std::string>& words,
                       const std::string& help) {
  Flag* const flag = Add(name, target, words, help);
  flag->set = [target, words](const std::string& value) {
    *target = value;
    if (std::ranges::count(words, value) != 0) return Status::Ok();
    return InvalidArgumentError("expected one of " + JoinCommas(words));
  };
  return flag;
}

Flag* Flags::Add(const std::string& name, Number target,
                 const std::string& help) {
  const bool is_unsigned = std::visit(
      []<typename Type>(Type*) { return std::is_unsigned_v<Type>; }, target);
  const strata::Flag number = NumberOf(target);
  Flag* const flag =
      New(name, "number", help,
          number.shown_default == "0" ? "" : number.shown_default,
          AsStrconv(is_unsigned ? "ParseUint" : "ParseInt", number.set));
  flag->is_unsigned = is_unsigned;
  return flag;
}

Flag* Flags::AddSize(const std::string& name, Number target,
                     const std::string& help) {
  Flag* const flag = Add(name, target, help);
  flag->kind = "size";
  flag->set = WithByteUnits(NumberOf(target)).set;
  return flag;
}

Flag* Flags::Add(const std::string& name, Duration* target,
                 const std::string& help) {
  const auto set = [target](const std::string& value) {
    const auto duration = ParseDuration(value);
    if (duration.ok()) {
      *target = *duration;
      return Status::Ok();
    }
    return InvalidArgumentError(
        ParseDuration(value + "s").ok()
            ? "time: missing unit in duration " + Quoted(value)
            : "time: invalid duration " + Quoted(value));
  };
  return New(name, "duration", help,
             *target == Duration::zero() ? "" : GoDuration(*target), set);
}

Flag* Flags::Add(const std::string& name, std::vector<std::string>* target,
                 const std::string& help) {
  // The first value replaces the default; later ones are appended.
  const auto set = [target, first = true](const std::string& value) mutable {
    if (std::exchange(first, false)) target->clear();
    for (const std::string& part : ParseList(value)) {
      // pflag reads a list as CSV, where a field may be quoted.
      const bool quoted =
          part.size() > 1 && part.front() == '"' && part.back() == '"';
      target->push_back(quoted ? part.substr(1, part.size() - 2) : part);
    }
    return Status::Ok();
  };
  return New(name, "list", help, JoinCommas(*target), set);
}

const Flag* Flags::Find(std::string_view name) const {
  const auto found = std::ranges::find(flags_, name, &Flag::name);
  return found == flags_.end() ? nullptr : &*found;
}

Flag* Flags::Find(std::string_view name) {
  return const_cast<Flag*>(std::as_const(*this).Find(name));
}

Flag* Flags::Find(char letter) {
  const auto found = std::ranges::find(flags_, letter, &Flag::letter);
  return found == flags_.end() ? nullptr : &*found;
}

bool Flags::Given(std::string_view name) const {
  const Flag* const flag = Find(name);
  return flag != nullptr && flag->given;
}

}  // namespace strata::line
