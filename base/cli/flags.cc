#include "base/cli/flags.h"

#include <algorithm>
#include <type_traits>

#include "base/byte_size.h"
#include "base/cli/numbers.h"
#include "base/cli/strings.h"
#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"

namespace strata::line {
namespace {

template <typename Number, typename Wide>
StatusOr<Number> Narrowed(const StatusOr<Wide>& number) {
  if (!number.ok()) return number.status();
  if (std::in_range<Number>(*number)) return static_cast<Number>(*number);
  return RangeError();
}

template <typename Number>
StatusOr<Number> ParseNumber(const std::string& text) {
  return std::is_signed_v<Number> ? Narrowed<Number>(ParseSigned(text))
                                  : Narrowed<Number>(ParseUnsigned(text));
}

}  // namespace

Status Flag::SetAsPflag(const std::string& value) {
  given = true;
  Status status = set(value);
  if (status.ok()) return status;
  if (is_switch()) {
    const Status error = NumberError("ParseBool", value, false);
    return status.hint().empty()
               ? error
               : error.WithMessage(
                     Format("{}; {}", error.message(), status.hint()));
  }
  if (kind == Kind::kNumber) {
    return NumberError(is_unsigned ? "ParseUint" : "ParseInt", value,
                       status.reason() == Reason::kNumberOutOfRange);
  }
  if (kind != Kind::kDuration) return status;
  RETURN_IF_ERROR(RefuseCapitalM(value));
  return InvalidArgumentError(
      ParseDuration(value + "s").ok()
          ? Format("time: missing unit in duration {}", Quoted(value))
          : Format("time: invalid duration {}", Quoted(value)));
}

std::string Flag::Normalized(const std::string& value) const {
  if (kind != Kind::kDuration) {
    return kind == Kind::kText ? value : Trimmed(value);
  }
  const auto duration = ParseDuration(Trimmed(value));
  return duration.ok() && *duration < Duration::zero() ? "0" : Trimmed(value);
}

Flag* Flags::AddCustom(const std::string& name,
                       const std::string& shown_default,
                       const std::string& help, Setter set, Kind kind) {
  Flag flag = {.name = name.substr(0, name.find(',')),
               .help = help,
               .kind = kind,
               .shown_default = shown_default,
               .set = std::move(set),
               .group = group_};
  if (flag.name.size() < name.size()) flag.letter = name.back();
  flags_.push_back(std::move(flag));
  return &flags_.back();
}

Flag* Flags::Add(const std::string& name, bool* target,
                 const std::string& help) {
  const auto set = [target](const std::string& value) {
    const StatusOr<bool> on = ParseBool(value);
    *target = on.ok() && *on;
    return on.status();
  };
  return AddCustom(name, *target ? "true" : "false", help, set, Kind::kSwitch);
}

Flag* Flags::Add(const std::string& name, std::string* target,
                 const std::string& help) {
  return AddCustom(name, *target, help, Store(target, std::identity()),
                   Kind::kText);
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
    for (const std::string& word : words) {
      if (Lower(word) != Lower(value)) continue;
      *target = word;
      return Status::Ok();
    }
    *target = value;
    return InvalidArgumentError(Format("expected one of {}", Join(words, ",")));
  };
  return flag;
}

Flag* Flags::Add(const std::string& name, Number target,
                 const std::string& help) {
  const auto add = [&]<typename Type>(Type* number) {
    Flag* const flag =
        AddCustom(name, std::to_string(*number), help,
                  Store(number, ParseNumber<Type>), Kind::kNumber);
    flag->is_unsigned = std::is_unsigned_v<Type>;
    return flag;
  };
  return std::visit(add, target);
}

Flag* Flags::AddSize(const std::string& name, Number target,
                     const std::string& help) {
  return WithByteUnits(Add(name, target, help));
}

Flag* Flags::Add(const std::string& name, Duration* target,
                 const std::string& help) {
  return AddCustom(name, DurationText(*target), help,
                   Store(target, ParseDuration), Kind::kDuration);
}

Flag* Flags::Add(const std::string& name, std::vector<std::string>* target,
                 const std::string& help) {
  // The first value replaces the default; later ones are appended.
  const auto set = [target, first = true](const std::string& value) mutable {
    if (std::exchange(first, false)) target->clear();
    for (const std::string& part : text::ParseList(value)) {
      // pflag reads a list as CSV, where a field may be quoted.
      const bool quoted =
          part.size() > 1 && part.front() == '"' && part.back() == '"';
      target->push_back(quoted ? part.substr(1, part.size() - 2) : part);
    }
    return Status::Ok();
  };
  return AddCustom(name, Join(*target, ","), help, set, Kind::kList);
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

std::vector<std::string> Flags::Names() const {
  std::vector<std::string> names;
  for (const Flag& flag : flags_) {
    if (!flag.hidden) names.push_back(flag.name);
  }
  return names;
}

Flag* WithByteUnits(Flag* number) {
  number->kind = Kind::kSize;
  number->set = [set = number->set](const std::string& value) {
    if (ParseSigned(value).ok() || ParseUnsigned(value).ok()) return set(value);
    ASSIGN_OR_RETURN(const uint64_t bytes, ParseByteSize(value));
    return set(std::to_string(bytes));
  };
  return number;
}

std::string VariableName(const std::string& prefix, const std::string& flag) {
  std::string name = text::Upper(flag);
  std::ranges::replace(name, '-', '_');
  return prefix + name;
}

}  // namespace strata::line
