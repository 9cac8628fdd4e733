const OF_TIME = [
  'W5 a pod that moves is down for about its start',
  'W5 a tied pod is down for about the reboot',
  "W8 an outage is about as short as the script's",
];

const OF_ADVICE = [
  'W3 a workload that evidently works is not unknown',
  'W4 a block names its cause',
  'W4 a healthy workload blocks nothing',
  'W4 a long wait has a remedy',
  'W4 a refusal can be skipped',
  'W4 a remedy touches only the workload at fault',
];

/** Only a safety rule fails a fresh seed. A new rule is one until it is listed here. */
export const isSafetyRule = (rule: string): boolean => !OF_TIME.includes(rule) && !OF_ADVICE.includes(rule);
