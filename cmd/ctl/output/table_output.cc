#include "cmd/ctl/output/formats.h"
#include "cmd/ctl/output/rows.h"

namespace strata::ctl {
namespace {

class TableOutput : public Output {
 public:
  explicit TableOutput(const OutputOptions& options) : Output(options) {}

  Status MemberList(const etcdserverpb::MemberListResponse& answer) override {
    return Draw(MembersList(answer));
  }
  Status Health(const std::vector<EndpointHealth>& endpoints) override {
    return Draw(HealthList(endpoints));
  }
  Status Statuses(const std::vector<EndpointStatus>& endpoints) override {
    return Draw(StatusList(endpoints, options().release));
  }
  Status HashKv(const std::vector<EndpointHashKv>& endpoints) override {
    return Draw(HashKvList(endpoints, options().release));
  }

 private:
  Status Draw(const List& list) {
    out() << DrawTable(
        list.headers, list.rows,
        Since(Release::k3_7) ? TableStyle::kBox : TableStyle::kAscii);
    return Status::Ok();
  }
};

}  // namespace

std::unique_ptr<Output> NewTableOutput(const OutputOptions& options) {
  return std::make_unique<TableOutput>(options);
}

}  // namespace strata::ctl
