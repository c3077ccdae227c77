STRATA_1 {
  global:
    strata_*;
  local:
    *;
};
