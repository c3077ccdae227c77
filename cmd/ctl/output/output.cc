#include "cmd/ctl/output/output.h"

#include <utility>

#include "base/check.h"
#include "base/format.h"
#include "cmd/ctl/output/formats.h"

namespace strata::ctl {
namespace {

struct NamedFormat {
  std::string_view name;
  OutputFormat format;
};
constexpr NamedFormat kFormats[] = {
    {"simple", OutputFormat::kSimple},     {"json", OutputFormat::kJson},
    {"fields", OutputFormat::kFields},     {"table", OutputFormat::kTable},
    {"protobuf", OutputFormat::kProtobuf}, {"plain", OutputFormat::kPlain},
};

std::string_view NameOf(OutputFormat format) {
  for (const auto& one : kFormats) {
    if (one.format == format) return one.name;
  }
  return "";
}

}  // namespace

std::optional<OutputFormat> ParseFormat(std::string_view name) {
  for (const auto& one : kFormats) {
    if (one.name == name) return one.format;
  }
  return std::nullopt;
}

std::optional<Release> ParseRelease(std::string_view name) {
  constexpr std::pair<std::string_view, Release> kReleases[] = {
      {"3.4", Release::k3_4},
      {"3.5", Release::k3_5},
      {"3.6", Release::k3_6},
      {"3.7", Release::k3_7},
  };
  if (name.starts_with('v')) name.remove_prefix(1);
  for (const auto& [number, release] : kReleases) {
    if (name == number || name.starts_with(std::string(number) + ".")) {
      return release;
    }
  }
  return std::nullopt;
}

std::unique_ptr<Output> Output::New(const OutputOptions& options) {
  switch (options.format) {
    case OutputFormat::kSimple:
      return NewSimpleOutput(options);
    case OutputFormat::kJson:
      return NewJsonOutput(options);
    case OutputFormat::kFields:
      return NewFieldsOutput(options);
    case OutputFormat::kTable:
      return NewTableOutput(options);
    case OutputFormat::kProtobuf:
      return NewProtobufOutput(options);
    case OutputFormat::kPlain:
      return NewPlainOutput(options);
  }
  return nullptr;
}

Output::Output(const OutputOptions& options) : options_(options) {}

void Output::Say(std::string_view line) { out() << line << "\n"; }

void Output::PrintValuesOnly() {
  CHECK(false) << "only the simple format can print values without keys";
}

Status Output::Refuse() {
  return Refuse(
      Format("{} not supported as output format", NameOf(options_.format)));
}

Status Output::Refuse(std::string words) {
  refused_ = true;
  return UnimplementedError(std::move(words));
}

}  // namespace strata::ctl
