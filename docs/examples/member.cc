// A local store grows into a cluster, and shrinks again. Both members run in
// this process; in production each has a machine of its own.
//
//   member NEW_DIRECTORY http://127.0.0.1:12380 http://127.0.0.1:22380

#include "strata/member.h"

#include <chrono>
#include <iostream>
#include <string>

namespace {

constexpr auto kTimeout = std::chrono::seconds(30);

strata::Status PrintColor(const std::string& who, strata::Db* db) {
  STRATA_ASSIGN_OR_RETURN(const auto color, db->Get("color"));
  std::cout << who << " reads " << (color ? (*color)->value : "nothing")
            << "\n";
  return strata::Status::Ok();
}

strata::Status RunCluster(const std::string& dir, const std::string& url_a,
                          const std::string& url_b) {
  STRATA_ASSIGN_OR_RETURN(
      const auto a, strata::Member::Start(
                        dir + "/a", {.name = "a", .peers = {{"a", url_a}}}));
  STRATA_RETURN_IF_ERROR(a->WaitReady(kTimeout));

  STRATA_ASSIGN_OR_RETURN(const strata::MemberId id, a->AddMember(url_b));
  const strata::MemberOptions options = {
      .name = "b", .peers = {{"a", url_a}, {"b", url_b}}, .join = true};
  STRATA_ASSIGN_OR_RETURN(const auto b,
                          strata::Member::Start(dir + "/b", options));
  STRATA_RETURN_IF_ERROR(b->WaitReady(kTimeout));

  STRATA_RETURN_IF_ERROR(PrintColor("b", b.get()));
  STRATA_RETURN_IF_ERROR(b->Put("color", "red").status());

  STRATA_RETURN_IF_ERROR(a->RemoveMember(id));
  return a->Close();
}

strata::Status Run(const std::string& dir, const std::string& url_a,
                   const std::string& url_b) {
  STRATA_ASSIGN_OR_RETURN(auto local, strata::Db::Open(dir + "/a"));
  STRATA_RETURN_IF_ERROR(local->Put("color", "blue").status());
  STRATA_RETURN_IF_ERROR(local->Close());
  STRATA_RETURN_IF_ERROR(RunCluster(dir, url_a, url_b));
  STRATA_ASSIGN_OR_RETURN(local, strata::Db::Open(dir + "/a"));
  return PrintColor("the local store", local.get());
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 4) {
    std::cerr << "usage: member NEW_DIRECTORY PEER_URL PEER_URL\n";
    return 2;
  }
  const strata::Status status = Run(argv[1], argv[2], argv[3]);
  if (!status.ok()) std::cerr << status << "\n";
  return status.ok() ? 0 : 1;
}
