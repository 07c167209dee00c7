#!/usr/bin/env bash
#SBATCH --job-name=shaketable
#SBATCH --array=0-7
#SBATCH --ntasks=1
#SBATCH --cpus-per-task=1
#SBATCH --output=slurm-%A_%a.log
# A sweep as an array of Slurm jobs, one shard each. The folder of the shards must be one that all nodes share.
#
#   job=$(sbatch --parsable docs/examples/recipes/slurm.sh scenarios/raft --seeds 0..100000)
#   sbatch --dependency=afterany:$job --output=merge.log --wrap "shaketable merge $PWD/shaketable-out/shards"
#
# A shard that finds a violation exits with 1, so the merge must depend on `afterany`, not on `afterok`. The merge
# names the shards that are missing; `sbatch --array=3 …` runs the shard 4/8 again, alone. Slurm then sets SLURM_ARRAY_TASK_COUNT to 1,
# which is why the count stands below, in full. Whoever changes it must change `--array`, too.
#
# For a hunt: `SUBCOMMAND=hunt sbatch docs/examples/recipes/slurm.sh app.toml --from 0 --for 8h`.
#
# A task uses as many threads as it was given cores: unless Slurm confines it, it sees all cores of its node.
set -euo pipefail
export SHAKETABLE_JOBS=${SLURM_CPUS_PER_TASK:-1}
exec "${SHAKETABLE:-shaketable}" "${SUBCOMMAND:-run}" "$@" \
    --shard-index SLURM_ARRAY_TASK_ID --shard-count 8 --shard-base 0 \
    --out "${SHARDS:-shaketable-out/shards}" --progress none
