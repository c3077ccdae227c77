#include "cmd/history/key_filter.h"

#include "db/key_intervals.h"
#include "readable/object_change.h"

namespace strata::history {

StatusOr<KeyFilter> KeyFilter::Of(const CommonArguments& arguments) {
  KeyFilter filter(&arguments);
  std::string key = arguments.key.value_or("");
  bool is_prefix = arguments.prefix || !arguments.key;
  if (arguments.space) {
    if (arguments.prefix)
      return InvalidArgumentError(
          "--namespace takes KIND or KIND/NAME; remove --prefix");
    ASSIGN_OR_RETURN(filter.objects_,
                     readable::ObjectSelector::Parse(arguments.etcd_prefix,
                                                     *arguments.space, key));
    key = filter.objects_->prefix();
    is_prefix = !filter.objects_->is_one_key();
  }
  // It may come from an unset shell variable.
  if (key.empty() && !is_prefix) {
    return InvalidArgumentError("the key is empty; add --prefix for all keys");
  }
  filter.keys_ = is_prefix ? api::KeyBounds::Of(ChangesOptions{.prefix = key})
                           : api::KeyBounds{key, api::KeyAfter(key)};
  return filter;
}

bool KeyFilter::Admit(std::string_view key, const KeyDiff& records) {
  if (objects_ && !objects_->Contains(key)) return false;
  matched_ = true;
  if (!objects_ || arguments_->show_status) return true;
  const auto& [before, after] = records;
  const bool folds =
      objects_->IsIncidentalEvent(key) ||
      (before && after &&
       readable::CompareObjects((*before)->value, (*after)->value).status_only);
  if (folds) ++folded_;
  return !folds;
}

void KeyFilter::PrintNotes(std::ostream* err) const {
  if (folded_ > 0) {
    *err << "Note: --show-status adds " << folded_
         << (folded_ == 1 ? " change" : " changes") << " of status\n";
  }
  if (matched_) return;
  if (objects_) {
    *err << "Note: no matching object has changed at "
         << NameText(objects_->prefix())
         << "; check the namespace, the kind and the name\n";
  } else if (const auto object = readable::ObjectSelector::Parse(
                 arguments_->etcd_prefix, "default", keys_.begin);
             api::IsOneKey(keys_) && object.ok() && object->is_one_key()) {
    *err << "Note: no changes in this span; if the key names a Kubernetes "
            "object, add --namespace\n";
  }
}

}  // namespace strata::history
