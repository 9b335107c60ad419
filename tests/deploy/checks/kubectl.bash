# `kubectl exec` and `kubectl logs` need a kubelet. This function answers them from the files that
# pod-runner.ts writes, so that the manual's commands run unchanged.
kubectl() {
  local all=("$@") words=() namespace= prefix
  while [ $# -gt 0 ] && [ "$1" != -- ]; do
    case $1 in
      -n | --namespace) namespace=$2 && shift ;;
      -*) ;;
      *) words+=("$1") ;;
    esac
    shift
  done
  case ${words[0]} in
    exec | logs) ;;
    apply) command kubectl --warnings-as-errors "${all[@]}"; return ;;
    *) command kubectl "${all[@]}"; return ;;
  esac

  [ -n "$namespace" ] || namespace=$(command kubectl config view --minify -o 'jsonpath={..namespace}')
  local pods=$HOME/pods/${namespace:-default}
  local pod=$pods/${words[1]}
  # The newest pod of a Job or a Deployment.
  if [[ ${words[1]} = */* ]]; then pod=$(ls -dt "$pods/${words[1]#*/}"-* | sed -n 1p); fi
  if [ "${words[0]}" = logs ]; then
    cat "$pod/log"
  else
    mapfile -d '' prefix <"$pod/enter" && "${prefix[@]}" "${@:2}"
  fi
}
