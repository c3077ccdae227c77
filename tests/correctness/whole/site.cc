#include "tests/correctness/whole/site.h"

#include <algorithm>

#include "base/env.h"
#include "node/proto/rpc.pb.h"
#include "tests/correctness/whole/truth.h"

namespace strata::whole {

Status AddUsers(Client* client) {
  const auto call = [client](const std::string& method, const auto& request) {
    return client
        ->Call("/etcdserverpb.Auth/" + method, request.SerializeAsString())
        .status();
  };
  for (const std::string& name :
       {std::string("root"), std::string(kGuestName)}) {
    etcdserverpb::AuthUserAddRequest user;
    user.set_name(name);
    user.set_password(name);
    RETURN_IF_ERROR(call("UserAdd", user));
    etcdserverpb::AuthRoleAddRequest role;
    role.set_name(name);
    RETURN_IF_ERROR(call("RoleAdd", role));
    etcdserverpb::AuthUserGrantRoleRequest grant;
    grant.set_user(name);
    grant.set_role(name);
    RETURN_IF_ERROR(call("UserGrantRole", grant));
  }
  const Selection folder = {.key = std::string(kGuestFolder)};
  etcdserverpb::AuthRoleGrantPermissionRequest grant;
  grant.set_name(std::string(kGuestName));
  grant.mutable_perm()->set_permtype(authpb::Permission::READWRITE);
  grant.mutable_perm()->set_key(folder.key);
  grant.mutable_perm()->set_range_end(folder.end());
  RETURN_IF_ERROR(call("RoleGrantPermission", grant));
  return call("AuthEnable", etcdserverpb::AuthEnableRequest());
}

bool FolderHas(Env* env, const std::string& path, std::string_view bytes) {
  if (const auto names = env->List(path); names.ok()) {
    return std::ranges::any_of(*names, [&](const std::string& name) {
      return FolderHas(env, path + "/" + name, bytes);
    });
  }
  const auto content = ReadFile(env, path, UINT32_MAX);
  return content.ok() && content->find(bytes) != std::string::npos;
}

}  // namespace strata::whole
