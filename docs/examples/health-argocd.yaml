# Add this to the ConfigMap argocd-cm.
data:
  resource.customizations.health.ichor.maesh.dev_TalosOperation: |
    local status = obj.status or {}
    if status.observedGeneration == obj.metadata.generation then
      for _, condition in ipairs(status.conditions or {}) do
        if condition.status == "True" and condition.type == "Stalled" then
          return { status = "Degraded", message = condition.message }
        elseif condition.status == "True" and condition.type == "Complete" then
          return { status = "Healthy", message = condition.message }
        end
      end
    end
    return { status = "Progressing", message = status.message or "not started" }
  resource.customizations.health.ichor.maesh.dev_TalosCluster: |
    local status = obj.status or {}
    local health = { True = "Healthy", False = "Degraded", Unknown = "Progressing" }
    if status.observedGeneration == obj.metadata.generation then
      for _, condition in ipairs(status.conditions or {}) do
        if condition.type == "Healthy" then
          return { status = health[condition.status], message = condition.message }
        end
      end
    end
    return { status = "Progressing", message = "not checked yet" }
