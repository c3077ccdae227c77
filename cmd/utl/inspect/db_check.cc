#include "base/format.h"
#include "cmd/utl/common/output.h"
#include "cmd/utl/common/progress.h"
#include "cmd/utl/common/target.h"
#include "cmd/utl/inspect/commands.h"
#include "node/repair/row_checker.h"

namespace strata::utl {
namespace {

// The number of faults that are listed; further ones are only counted.
constexpr size_t kFaultsListed = 1000;

// Collects a file's faults, and counts its contents.
class Check {
 public:
  explicit Check(std::string path) : path_(std::move(path)) {}

  Status Run(const Context& context);
  void Print(const Context& context) const;
  bool whole() const { return fault_count_ == 0; }
  uint64_t fault_count() const { return fault_count_; }

 private:
  void Add(const Status& fault);

  const std::string path_;
  std::vector<std::string> faults_;
  uint64_t fault_count_ = 0;
  uint64_t transaction_ = 0;
  uint64_t pages_ = 0;
  uint64_t buckets_ = 0;
  uint64_t records_ = 0;
  int64_t revision_ = 0;
};

void Check::Add(const Status& fault) {
  ++fault_count_;
  if (faults_.size() < kFaultsListed) faults_.push_back(fault.message());
}

Status Check::Run(const Context& context) {
  ASSIGN_OR_RETURN(const auto file,
                   engine::btree::Inspection::Open(context.env, path_));
  for (const Status& fault : file->faults()) Add(fault);
  const int newest = file->metas().Newest();
  if (newest < 0) return Status::Ok();
  node::repair::RowChecker checker(file.get(), newest,
                                   [this](const Status& fault) { Add(fault); });
  const engine::btree::Meta& meta = checker.tree().meta;
  Progress progress(context, "checking", "pages", meta.high_water);
  ASSIGN_OR_RETURN(const engine::btree::PageMap map,
                   checker.Run([&progress](const auto& /*page*/) {
                     progress.Add(1);
                     return Status::Ok();
                   }));
  transaction_ = meta.tx;
  records_ = checker.records();
  revision_ = checker.revision().value();
  pages_ = map.pages.size();
  buckets_ = map.buckets.size() - 1;
  return Status::Ok();
}

void Check::Print(const Context& context) const {
  Json result = {{"file", path_},
                 {"whole", whole()},
                 {"transaction", transaction_},
                 {"pages", pages_},
                 {"buckets", buckets_},
                 {"records", records_},
                 {"revision", revision_},
                 {"faults", fault_count_}};
  if (context.format == OutputFormat::kJson) {
    result["found"] = faults_;
    *context.out << Dump(result) << "\n";
    return;
  }
  for (const std::string& fault : faults_) *context.out << fault << "\n";
  if (fault_count_ > faults_.size()) *context.out << "and more\n";
  PrintFields(context, result);
}

Status CheckFile(const Context& context, const Target& target) {
  ASSIGN_OR_RETURN(const std::string path, DatabasePath(context.env, target));
  Check check(path);
  RETURN_IF_ERROR(check.Run(context));
  check.Print(context);
  if (check.whole()) return Status::Ok();
  return DataLossError(Format("{} is damaged: {}{}", path, check.fault_count(),
                              check.fault_count() == 1 ? " fault" : " faults"));
}

}  // namespace

void AddDbCheck(Command* db) {
  auto target = std::make_shared<Target>();
  Command* command = db->Add("check", "Verify the integrity of a db file");
  AddTarget(command, target.get(), "FILE");
  command->notes =
      "Checks both meta pages, every page and element of the newest state,\n"
      "key order and bounds, the free pages, the key table, and kept history.\n"
      "Exits with 0 if the file is intact, and with 1 if it is damaged, in\n"
      "use, missing or unreadable. Each fault is reported with its file and\n"
      "offset. Example:\n\n"
      "  stratautl db check --data-dir /var/lib/etcd/default";
  SetRun(command, target, CheckFile);
}

}  // namespace strata::utl
